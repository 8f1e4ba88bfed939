/** An app with `vmAccess` offers its tenant's VMs what `external` offers everyone. */
import { readdirSync, readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { type App, loadApp } from './index.ts'

const DIRECTORY = new URL('../../../bundles/apps/', import.meta.url)
const APPS = readdirSync(DIRECTORY).map((file) =>
  loadApp(readFileSync(new URL(file, DIRECTORY), 'utf8'), file),
)

const hasField = ({ schema }: App, field: string) => field in (schema.properties as object)

function render(app: App, fields: object, live = {}) {
  const spec = { ...app.example, external: false, ...fields }
  const rendered = app.render({ name: 'a', namespace: 'tenant-shop', spec, live, passwords: {} })
  const services = [...rendered.objects.values()].filter(({ kind }) => kind === 'Service')
  return { shown: rendered.services, services, forVms: rendered.objects.get('vms') }
}

// Clients of Kafka and MongoDB need an address for each server, and a VPN is always public.
it('is missing only from three of the kinds with external', () => {
  const lacking = APPS.filter((app) => hasField(app, 'external') && !hasField(app, 'vmAccess'))
  expect(lacking.map(({ kind }) => kind)).toEqual(['Kafka', 'MongoDB', 'VPN'])
})

it.each(APPS.filter((app) => hasField(app, 'vmAccess')))(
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
