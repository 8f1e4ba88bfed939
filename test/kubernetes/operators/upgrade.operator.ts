/** Apps that release 0.3.0 created keep their passwords and data through a Helm upgrade. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import {
  addKeelsonImages,
  installKeelson,
  startNode,
  type TestNode,
  upgradeChart,
} from '../node/index.ts'
import { CNPG_MANIFEST, installCloudNativePg } from './apps/cloudnative-pg.ts'
import { mariaDbClient } from './apps/mariadb.ts'
import { installMariaDb, lacksMariaDb } from './apps/mariadb-operator.ts'
import { postgresClient } from './apps/postgres.ts'
import { installRabbitMq } from './apps/rabbitmq.ts'
import { installRedis } from './apps/redis.ts'
import {
  createTenant,
  eventually,
  list,
  NAMESPACE,
  readSecret,
  type Tenant,
  testApp,
} from './apps/tenant.ts'
import { lacksParts, suppliedPart } from './supplied-parts.ts'

const TITLE = 'an upgrade from 0.3.0'
const RELEASE = 'keelson-0.3.0'
const PARTS = [
  RELEASE,
  CNPG_MANIFEST,
  'redis-operator',
  'rabbitmq-cluster-operator',
  'rabbitmq-topology-operator',
]
const SERVER = { replicas: 1, size: '3Gi' }
const ACCESS = { roles: { admin: ['ann'] } }
const CREATE = "CREATE TABLE items AS SELECT 'apple' AS name"
const SELECT = 'SELECT name FROM items'

let node: TestNode
let tenant: Tenant
const mariadb = mariaDbClient(() => tenant, 'mariadb-old', 'mariadb-old')
const postgres = postgresClient(() => tenant, 'old')

async function redis(...command: readonly string[]): Promise<string> {
  const env = { REDISCLI_AUTH: (await readSecret(tenant, 'redis-old-auth')).password! }
  const host = await node.serviceAddress(NAMESPACE, 'rfrm-redis-old')
  return (await node.run('redis-cli', ['-e', '-h', host, ...command], { env })).trim()
}

async function amqp(tool: string, ...args: readonly string[]): Promise<string> {
  const { password } = await readSecret(tenant, 'rabbitmq-old-ann-credentials')
  const host = await node.serviceAddress(NAMESPACE, 'rabbitmq-old')
  return node.run(`amqp-${tool}`, [`--url=amqp://ann:${password}@${host}/shop`, ...args])
}

const users = { ann: {} }
const APPS = [
  {
    kind: 'Postgres',
    spec: { users, version: 'v15', databases: { shop: ACCESS } },
    write: () => postgres('ann', CREATE),
    read: () => postgres('ann', SELECT),
  },
  {
    kind: 'MariaDB',
    spec: { users, databases: { my_shop: ACCESS } },
    write: () => mariadb('ann', CREATE),
    read: () => mariadb('ann', SELECT),
  },
  {
    kind: 'Redis',
    spec: {},
    write: () => redis('SET', 'fruit', 'apple'),
    read: () => redis('GET', 'fruit'),
  },
  {
    kind: 'RabbitMQ',
    spec: { users, vhosts: { shop: ACCESS } },
    async write() {
      await amqp('declare-queue', '--durable', '--queue=orders')
      return amqp('publish', '--persistent', '--routing-key=orders', '--body=apple')
    },
    read: () => amqp('get', '--queue=orders'),
  },
]

const appOf = (kind: string) => testApp(() => tenant, kind, 'old')

/** The Secrets that the apps show to the tenant, and the volume of each claim. */
async function credentialsAndVolumes(): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {}
  for (const { kind } of APPS)
    for (const name of (await appOf(kind).status()).secrets)
      found[name] = await readSecret(tenant, name)
  for (const { metadata, spec } of await list(tenant, 'persistentvolumeclaims', ''))
    found[metadata.name] = spec.volumeName
  return found
}

describe.skipIf(lacksMariaDb(TITLE) || lacksParts(TITLE, ...PARTS))(TITLE, () => {
  beforeAll(async () => {
    installTools(['test/kubernetes/operators'])
    node = await startNode()
    await installKeelson(node, suppliedPart(RELEASE))
    tenant = await createTenant(node)
    for (const install of [installCloudNativePg, installMariaDb, installRedis, installRabbitMq])
      await install(node)
  })
  afterAll(() => node?.[Symbol.asyncDispose]())

  it.concurrent.each(APPS)('writes to $kind under 0.3.0', async ({ kind, spec, write }) => {
    await appOf(kind).apply({ ...SERVER, ...spec }, /./)
    await eventually(write).toMatch(/^(OK)?$/)
  })

  it('changes no password and no volume', async () => {
    const before = await credentialsAndVolumes()
    await addKeelsonImages(node)
    await upgradeChart(node, '--wait')
    const images = ['pods', '-A', '-ojsonpath={.items[*].spec.containers[*].image}']
    await eventually(() => node.kubectl('get', ...images)).toEqual(
      expect.not.stringMatching(/keelson-\w+:0\.3\.0/),
    )
    // A new generation shows that the upgraded layer has reconciled the app.
    await Promise.all(APPS.map(({ kind }) => appOf(kind).apply({ external: true })))
    expect(await credentialsAndVolumes()).toMatchObject(before)
  })

  it.each(APPS)('reads back from $kind', ({ read }) => eventually(read).toEqual('apple'))
})
