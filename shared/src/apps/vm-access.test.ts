/** An app with `vmAccess` offers its tenant's VMs what `external` offers everyone. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type App, loadApp } from './index.ts'

const DIRECTORY = new URL('../../../bundles/apps/', import.meta.url)
const APPS = readdirSync(DIRECTORY).map((file) =>
  loadApp(readFileSync(new URL(file, DIRECTORY), 'utf8'), file),
)

const POD_NAME = 'statefulset.kubernetes.io/pod-name'

const hasField = ({ schema }: App, field: string) => field in (schema.properties as object)

function render(app: App, fields: object, live = {}) {
  const spec = { ...app.example, external: false, ...fields }
  const rendered = app.render({ name: 'a', namespace: 'tenant-shop', spec, live, passwords: {} })
  const services = [...rendered.objects.values()].filter(({ kind }) => kind === 'Service')
  return { ...rendered, shown: rendered.services, services, forVms: rendered.objects.get('vms') }
}

it('is in every kind with external', () => {
  const lacking = APPS.filter((app) => hasField(app, 'external') && !hasField(app, 'vmAccess'))
  expect(lacking.map(({ kind }) => kind)).toEqual([])
})

it.each(APPS.filter((app) => hasField(app, 'vmAccess') && app.kind !== 'Kafka'))(
  '$kind gets a Service that only the layer opens',
  (app) => {
    const live = app.prefix.match(/^m(aria|ysql)/)
      ? { cluster: { status: { currentPrimary: 'p' } } }
      : {}

    expect(render(app, {}, live).forVms).toBeUndefined()

    const { forVms, shown } = render(app, { vmAccess: true }, live)
    expect(shown).toContain(forVms!.metadata.name)
    expect(forVms!.metadata.labels).toMatchObject({ 'keelson.io/vm-access': 'true' })
    expect(forVms!.spec).toEqual({ selector: expect.any(Object), ports: expect.any(Array) })

    // The operators of the others create the external Service.
    const external = render(app, { external: true }, live).services.find(
      ({ spec }) => (spec as { type?: string }).type === 'LoadBalancer',
    )
    if (external) expect(external.spec).toMatchObject(forVms!.spec as object)
  },
)

it("follows MariaDB's primary", () => {
  const app = APPS.find(({ kind }) => kind === 'MariaDB')!
  const live = { cluster: { status: { currentPrimary: 'mariadb-a-1' } } }

  expect(render(app, { vmAccess: true }, live).forVms!.spec).toMatchObject({
    selector: { 'statefulset.kubernetes.io/pod-name': 'mariadb-a-1' },
  })
})

it("follows MongoDB's primary, and selects no pod during an election", () => {
  const app = APPS.find(({ kind }) => kind === 'MongoDB')!

  function selected(...states: string[]) {
    const members = Object.fromEntries(states.map((stateStr, id) => [`rs0-${id}`, { stateStr }]))
    const live = { cluster: { status: { replsets: { rs0: { members } } } } }
    const { spec } = render(app, { vmAccess: true, sharding: false }, live).forVms!
    return (spec as { selector: Record<string, string> }).selector[POD_NAME]
  }

  expect([selected('SECONDARY', 'PRIMARY'), selected('SECONDARY')]).toEqual(['rs0-1', 'none'])
})

it('gives each Kafka broker a Service, whose address it advertises to clients with a login', () => {
  const app = APPS.find(({ kind }) => kind === 'Kafka')!
  const pods = [0, 12].map((id) => ({ metadata: { name: `kafka-a-kafka-a-brokers-${id}` } }))
  const live = {
    'v1beta2/kafka-a-kafka-a-brokers': { spec: { pods } },
    'vms-12': { status: { loadBalancer: { ingress: [{ ip: '192.0.2.7' }] } } },
  }

  expect(render(app, {}, live).services).toEqual([])

  const { objects, services, shown } = render(app, { vmAccess: true }, live)
  expect(shown).toEqual(['kafka-a-kafka-bootstrap', 'kafka-a-vms-0', 'kafka-a-vms-12'])
  expect(services).toMatchObject(
    pods.map(({ metadata }) => ({
      metadata: { labels: { 'keelson.io/vm-access': 'true' } },
      spec: { selector: { [POD_NAME]: metadata.name }, ports: [{ port: 9095 }] },
    })),
  )

  const { kafka } = objects.get('cluster')!.spec as { kafka: { listeners: object[] } }
  expect(kafka.listeners.at(-1)).toEqual({
    name: 'vms',
    port: 9095,
    type: 'internal',
    tls: true,
    authentication: { type: 'scram-sha-512' },
    configuration: { brokers: [{ broker: 12, advertisedHost: '192.0.2.7' }] },
  })
})
