import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { type App, findIgnoredFields, type Instance, loadApp, unknownFields } from './index.ts'

const APPS = fileURLToPath(new URL('../../../bundles/apps', import.meta.url))
const files = readdirSync(APPS)
const appOf = (file: string) => loadApp(readFileSync(`${APPS}/${file}`, 'utf8'), file)
const postgres = appOf('postgres.yaml')
const instanceOf = ({ example }: App, fields: Partial<Instance> = {}): Instance => ({
  name: 'a',
  namespace: 'tenant-shop',
  spec: example,
  live: {},
  passwords: {},
  ...fields,
})

/** What objects of an app are told apart by. */
const namesOf = (app: App, name: string) =>
  [...app.render(instanceOf(app, { name })).objects.values()].map(({ metadata }) => metadata.name)

const dataOf = (object: object | undefined) =>
  Object.fromEntries(
    Object.entries((object as { readonly data?: object })?.data ?? {}).map(([key, text]) => [
      key,
      Buffer.from(text, 'base64').toString(),
    ]),
  )

describe.each(files)('the app definition %s', (file) => {
  const app = appOf(file)

  it('recognizes all fields of its example spec, and renders Kubernetes objects from that spec', () => {
    expect([
      unknownFields(app.example, app.schema),
      findIgnoredFields(app.example, app.schema),
    ]).toEqual([[], []])

    const { objects } = app.render(instanceOf(app))
    expect(objects.size).toBeGreaterThan(0)

    for (const { apiVersion, kind } of objects.values()) {
      expect([apiVersion, kind].every(Boolean)).toBe(true)
    }

    // Names begin with that of the order, or are made of its hash.
    const [own, others] = ['a', 'b'].map((name) => namesOf(app, name))
    const odd = own!.filter((name) => !name.startsWith(`${app.prefix}a`))
    expect(odd.filter((name) => others!.includes(name))).toEqual([])
  })

  it('declares the same test status as the README of the operator tests lists for it', () => {
    const page = readFileSync(`${APPS}/../../test/kubernetes/operators/README.md`, 'utf8')
    const row = new RegExp(`^\\| (?:\\w+, )*${app.kind}(?:, \\w+)* \\| (\\w+) `, 'm')
    expect(app.testStatus).toBe(row.exec(page.split('## Managed apps')[1]!)?.[1])
  })

  it('renders Kubernetes objects even from an empty spec', () => {
    expect(app.render(instanceOf(app, { spec: {} })).objects.size).toBeGreaterThan(0)
  })
})

it('the MySQL and MariaDB app definitions are identical apart from their headers', () => {
  const rest = (file: string) => readFileSync(`${APPS}/${file}`, 'utf8').split(/^prefix: .*$/m)[1]
  expect(rest('mysql.yaml')).toBe(rest('mariadb.yaml'))
})

it('rendering an app reuses its generated passwords, and does not expand templates in user-supplied passwords', () => {
  const password = '"}\n$' + '{spec} {{ x }} : #'
  const users = { ann: {}, bob: { password } }
  const first = postgres.render(instanceOf(postgres, { spec: { users } }))
  const { ann = '', bob } = dataOf(first.objects.get('credentials'))
  expect([ann.length, bob]).toEqual([20, password])

  const { passwords } = first
  const again = postgres.render(instanceOf(postgres, { spec: { users }, passwords }))
  expect(dataOf(again.objects.get('user-ann'))).toEqual({ username: 'ann', password: ann })
})

it("a Postgres app waits for the operator's CA certificate, and is ready once all its servers are ready", () => {
  const spec = { replicas: 2 }
  const early = postgres.render(instanceOf(postgres, { spec }))
  expect([...early.waiting]).toEqual([['ca', 'live.operatorCa.data["ca.crt"]']])
  expect([early.isReady, early.progress]).toEqual([false, '0 of 2 servers are ready'])

  const live = {
    operatorCa: { data: { 'ca.crt': 'Q0E=', 'ca.key': 'c2VjcmV0' } },
    cluster: { status: { readyInstances: 2, conditions: [{ type: 'Ready', status: 'True' }] } },
  }

  const late = postgres.render(instanceOf(postgres, { spec, live }))
  expect([late.waiting.size, late.isReady, dataOf(late.objects.get('ca'))]).toEqual([
    0,
    true,
    { 'ca.crt': 'CA' },
  ])
})

it('a Postgres app renders a database whose spec omits some lists, treating them as empty', () => {
  const databases = { shop: { roles: { admin: ['ann'] } } }
  const { objects } = postgres.render(instanceOf(postgres, { spec: { databases } }))
  expect(objects.has('database-shop')).toBe(true)
})

it('an app refuses two user names that map to the same Secret', () => {
  const spec = { users: { Ann: {}, ann: {} } }
  expect(() => postgres.render(instanceOf(postgres, { spec }))).toThrow(
    'user-Ann and user-ann would both be the Secret "postgres-a-user-ann"',
  )
})

it("renders Kafka for the installed CRD version, and keeps a running cluster's metadata mode", () => {
  const kafka = appOf('kafka.yaml')
  const definition = { spec: { versions: [{ name: 'v1' }] } }

  const kindsOf = (live: object) => {
    const { objects } = kafka.render(instanceOf(kafka, { spec: {}, live: { ...live } }))
    return [...objects.values()].map((one) => `${one.apiVersion} ${one.kind}`.split('/')[1])
  }

  const own = { metadata: { annotations: { 'apps.keelson.io/controllers': 'own' } } }
  const pools = ['v1 KafkaNodePool', 'v1 KafkaNodePool', 'v1 Kafka']
  expect(kindsOf({})).toEqual([undefined, ...pools.map((kind) => kind.replace('v1', 'v1beta2'))])
  expect(kindsOf({ definition })).toEqual([undefined, ...pools])
  expect(kindsOf({ definition, running: own })).toEqual([undefined, ...pools])
  expect(kindsOf({ definition, running: { metadata: {} } })).toEqual([undefined, 'v1beta2 Kafka'])
})

it("bootstraps Postgres from another app's backups, and reports the last backup time", () => {
  const backup = { enabled: true, destinationPath: 's3://backups/shop' }
  const bootstrap = { enabled: true, oldName: 'postgres-old', serverName: 'postgres-old' }
  const spec = { backup, bootstrap }
  const { archive } = postgres.render(instanceOf(postgres, { spec })).glance
  const times = {
    firstRecoverabilityPoint: '2030-01-01T02:00:00Z',
    lastSuccessfulBackupTime: '2030-01-31T02:00:00Z',
  }

  const live = { store: { status: { serverRecoveryWindow: { [archive]: times } } } }
  const { glance, objects } = postgres.render(instanceOf(postgres, { spec, live }))
  expect(glance).toEqual({
    archive,
    lastBackup: '2030-01-31T02:00:00Z',
    recoverableSince: '2030-01-01T02:00:00Z',
    neededBy: '',
    storage: '2 × 10Gi',
    version: '',
  })
  expect(objects.get('cluster')).toMatchObject({
    spec: {
      bootstrap: { recovery: { source: 'postgres-old' } },
      externalClusters: [{ plugin: { parameters: { serverName: 'postgres-old' } } }],
    },
  })
})

it("no definition looks at the spec of its own object, of which the layer keeps only a core kind's", () => {
  for (const file of readdirSync(new URL('../../../bundles/apps/', import.meta.url))) {
    const text = readFileSync(new URL(`../../../bundles/apps/${file}`, import.meta.url), 'utf8')
    const app = appOf(file)
    const seen = [...text.matchAll(/\blive\.\??(\w+)\.\??spec\b/g)].map(([, id]) => id!)
    const { objects } = app.render(instanceOf(app))
    const read = app.reads(instanceOf(app))
    const isTrimmed = (id: string) => !read[id] && (objects.get(id)?.apiVersion ?? 'v1') !== 'v1'
    expect(seen.filter(isTrimmed), file).toEqual([])
  }
})

it.each(['mariadb.yaml', 'clickhouse.yaml'])('%s reports a backup run that has failed', (file) => {
  const app = appOf(file)

  const failureWith = (status: object) => {
    const live = { backup: { status }, backupRuns: { status } }
    return app.render(instanceOf(app, { live })).backups?.failure
  }

  const lastScheduleTime = '2030-01-31T02:00:00Z'
  expect(failureWith({ lastScheduleTime })).toContain(lastScheduleTime)
  expect(failureWith({ lastScheduleTime, active: [{}] })).toBe('')
  expect(failureWith({ lastScheduleTime, lastSuccessfulTime: '2030-01-31T02:05:00Z' })).toBe('')
})

it('a MariaDB app adopts the PVCs that its operator has created, and creates none itself', () => {
  const mariadb = appOf('mariadb.yaml')
  const live = { 'disk-0': { metadata: { name: 'storage-mariadb-a-0' } } }
  const { objects, waiting } = mariadb.render(instanceOf(mariadb, { spec: {}, live }))
  expect(objects.get('disk-0')?.metadata.name).toBe('storage-mariadb-a-0')
  expect([objects.has('disk-1'), waiting.size]).toEqual([false, 0])
})

it('a ClickHouse app is not ready until its servers are, even if the operator reports Completed; it also adopts their PVCs', () => {
  const clickhouse = appOf('clickhouse.yaml')
  const spec = { shards: 2, replicas: 1, clickhouseKeeper: { replicas: 1 } }
  const [first, second] = ['chi-clickhouse-a-clickhouse-0-0', 'chi-clickhouse-a-clickhouse-1-0']
  const { objects: desired, passwords } = clickhouse.render(instanceOf(clickhouse, { spec }))
  const { taskID } = desired.get('installation')!.spec as { taskID: string }
  const completed = { status: { status: 'Completed', taskIDsCompleted: [taskID] } }
  const containers = [{ resources: { limits: { cpu: '500m', memory: '256Mi' } } }]
  const running = { spec: { template: { spec: { containers } } }, status: { readyReplicas: 1 } }
  const live = { installation: completed, keeper: completed, [first]: running, [second]: {} }

  const see = (more: object) => {
    const { isReady, objects, progress } = clickhouse.render(
      instanceOf(clickhouse, { spec, passwords, live: { ...live, ...more } }),
    )

    return [isReady, progress, [...objects.keys()].filter((id) => id.startsWith('disk-'))]
  }

  const keeper = { 'chk-clickhouse-a-keeper-cluster1-0-0': running }
  const disk = { [`disk-${first}`]: { metadata: { name: `data-volume-template-${first}-0` } } }
  expect(see({})).toEqual([false, '1 of 2 servers and 0 of 1 keepers are ready', []])
  expect(see(keeper)).toEqual([false, '1 of 2 servers are ready', []])
  expect(see({ ...keeper, ...disk, [second]: running })).toEqual([
    true,
    '2 of 2 servers are ready',
    [`disk-${first}`],
  ])
})

it("merges the user's NATS settings over the defaults", () => {
  const nats = appOf('nats.yaml')
  const merge = { max_payload: 1024, jetstream: { max_memory_store: 0 } }
  const { objects } = nats.render(instanceOf(nats, { spec: { config: { merge } } }))
  expect(JSON.parse(dataOf(objects.get('config'))['nats.conf'] ?? '')).toMatchObject({
    port: 4222,
    max_payload: 1024,
    jetstream: { store_dir: '/data', max_memory_store: 0 },
  })
})

it("unknown fields in an app's spec are reported, and so are fields that have no effect", () => {
  const spec = { replicsa: 3, users: { ann: { pasword: 'x' } }, tls: { enabled: true } }
  expect(unknownFields(spec, postgres.schema)).toEqual([
    'spec.replicsa is not known; did you mean "replicas"?',
    'spec.users.ann.pasword is not known; did you mean "password"?',
  ])
  expect(findIgnoredFields(spec, postgres.schema)).toEqual(['spec.tls does nothing'])
})

it('reports each error in an app definition with its position', () => {
  const text = `kind: Cache
plural: caches
prefix: cache-
description: A cache.
spec:
  size: { is: quantitiy }
  users: { items: { type: string } }
objects:
  config:
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: "\${name}" }
    data:
      $for user in spec.usres:
        \${user}: \${spec.size + 1}
ready: "true"
`

  const details = () => {
    try {
      loadApp(text, 'cache.yaml')
    } catch (error) {
      return (error as { readonly details: readonly string[] }).details
    }

    return []
  }

  expect(details()).toEqual([
    'cache.yaml:6:15: spec.size.is: unknown field type "quantitiy"; did you mean "quantity"?',
    'cache.yaml:15:9: objects.config.data.$for user in spec.usres: No such key: usres in $' +
      '{spec.usres}',
  ])
})
