/** Apps of the previous release keep their passwords and data through a Helm upgrade. */

import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { build } from '../../lab/fresh-containers.ts'
import { installTools } from '../../suites/packages.ts'
import {
  addImage,
  addKeelsonImages,
  installKeelson,
  keelson,
  startNode,
  type TestNode,
  upgradeChart,
} from '../node/index.ts'
import { CNPG_PARTS, installCloudNativePg } from './apps/cloudnative-pg.ts'
import { installKafka } from './apps/kafka.ts'
import { mariaDbClient } from './apps/mariadb.ts'
import { installMariaDb, lacksMariaDb } from './apps/mariadb-operator.ts'
import { postgresClient } from './apps/postgres.ts'
import { installRabbitMq } from './apps/rabbitmq.ts'
import { installRedis } from './apps/redis.ts'
import { disableLeaderElection } from './apps/suite.ts'
import {
  createTenant,
  eventually,
  list,
  NAMESPACE,
  readSecret,
  type Tenant,
  testApp,
} from './apps/tenant.ts'
import { TRAEFIK } from './services/ingress.ts'
import { updateTenant } from './services/tenants.ts'
import { lacksParts } from './supplied-parts.ts'

const TITLE = `an upgrade from ${PREVIOUS_RELEASE.version}`
const PARTS = [
  ...CNPG_PARTS,
  'kafka',
  'strimzi',
  'redis-operator',
  'rabbitmq-cluster-operator',
  'rabbitmq-topology-operator',
]

/** That release's pins, and the base image that its PostgreSQL keeps, by the built image. */
const OTHER_TAGS: Readonly<Record<string, readonly string[]>> = {
  'ghcr.io/cloudnative-pg/postgresql': ['15.15', '15.19-standard-bullseye'],
  'docker.io/library/mariadb': ['11.8.5'],
  'docker.io/library/rabbitmq': ['4.2.4-management'],
  'docker.io/library/redis': ['8.4.0-alpine'],
}

const KCAT = 'registry.example/kcat:1'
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

/** Runs kcat in a pod, because brokers advertise their DNS names. */
function kcat(command: string): Promise<string> {
  const script = `echo apple | kcat -b kafka-old-kafka-bootstrap -t orders ${command}`
  return node.kubectl('exec', '-n', NAMESPACE, 'kcat', '--', 'sh', '-c', script)
}

const users = { ann: {} }
const APPS = [
  {
    kind: 'Postgres',
    spec: { ...SERVER, users, version: 'v15', databases: { shop: ACCESS } },
    write: () => postgres('ann', CREATE),
    read: () => postgres('ann', SELECT),
  },
  {
    kind: 'MariaDB',
    spec: { ...SERVER, users, databases: { my_shop: ACCESS } },
    write: () => mariadb('ann', CREATE),
    read: () => mariadb('ann', SELECT),
  },
  {
    kind: 'Redis',
    spec: SERVER,
    change: { replicas: 2 },
    write: () => redis('SET', 'fruit', 'apple'),
    read: () => redis('GET', 'fruit'),
  },
  {
    kind: 'RabbitMQ',
    spec: { ...SERVER, users, vhosts: { shop: ACCESS } },
    async write() {
      await amqp('declare-queue', '--durable', '--queue=orders')
      return amqp('publish', '--persistent', '--routing-key=orders', '--body=apple')
    },
    read: () => amqp('get', '--queue=orders'),
  },
  {
    kind: 'Kafka',
    spec: { kafka: SERVER, zookeeper: SERVER },
    change: { topics: [{ name: 'returns' }] },
    write: () => kcat('-P'),
    read: () => kcat('-C -e -c1 -f %s'),
  },
]

const appOf = (kind: string) => testApp(() => tenant, kind, 'old')

/** The Secrets that the apps show to the tenant, and the volume of each claim. */
async function credentialsAndVolumes(): Promise<Record<string, unknown>> {
  const found: Record<string, unknown> = {}
  for (const { kind } of APPS) {
    for (const name of (await appOf(kind).status()).secrets) {
      found[name] = await readSecret(tenant, name)
    }
  }

  for (const { metadata, spec } of await list(tenant, 'persistentvolumeclaims', '')) {
    found[metadata.name] = spec.volumeName
  }

  return found
}

describe.skipIf(lacksMariaDb(TITLE) || lacksParts(TITLE, ...PARTS))(TITLE, () => {
  beforeAll(async () => {
    installTools(['test/kubernetes/operators'])
    node = await startNode()
    await installKeelson(node, build('test/lab/image/previous-checkout'))
    await disableLeaderElection(node)
    tenant = await createTenant(node)
    await updateTenant(node, NAMESPACE, { ingress: true })

    // Apps from before 0.5.0 keep ingress-nginx, and ZooKeeper, which Kafka finds by its claim.
    const ingress = testApp(() => tenant, 'Ingress', 'ingress')
    await ingress.reaches(/./)
    await ingress.apply({ controller: 'nginx' }, /./)
    await node.apply({
      apiVersion: 'v1',
      kind: 'PersistentVolumeClaim',
      metadata: { name: 'data-kafka-old-zookeeper-0', namespace: NAMESPACE },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: SERVER.size } } },
    })

    for (const install of [
      installRedis,
      installCloudNativePg,
      installMariaDb,
      installRabbitMq,
      installKafka,
    ]) {
      await install(node)
    }

    const built = (await node.exec('ctr', 'images', 'list', '--quiet')).split('\n')
    for (const [repository, tags] of Object.entries(OTHER_TAGS)) {
      const image = built.find((name) => name.startsWith(`${repository}:`))!
      await node.exec('ctr', 'images', 'tag', image, ...tags.map((tag) => `${repository}:${tag}`))
    }

    await addImage(node, { name: KCAT, debian: ['kcat'], cmd: ['sleep', 'infinity'] })
    await node.kubectl('run', 'kcat', '-n', NAMESPACE, `--image=${KCAT}`)
  })
  afterAll(() => node?.[Symbol.asyncDispose]())

  it.concurrent.each(APPS)('writes to $kind before the upgrade', async ({ kind, spec, write }) => {
    await appOf(kind).apply(spec, /./)
    await eventually(write).toMatch(/^(OK)?$/)
  })

  it("the upgrade changes no app's password or volume", async () => {
    const before = await credentialsAndVolumes()
    await addKeelsonImages(node)
    await upgradeChart(node, '--wait')

    const images = ['pods', '-A', '-ojsonpath={.items[*].spec.containers[*].image}']
    await eventually(() => node.kubectl('get', ...images)).toEqual(
      expect.not.stringMatching(`keelson-\\w+:${PREVIOUS_RELEASE.version}`),
    )

    // A new generation shows that the upgraded layer has reconciled the app.
    await Promise.all(
      APPS.map(({ kind, change = { external: true } }) => appOf(kind).apply(change)),
    )
    expect(await credentialsAndVolumes()).toMatchObject(before)
  })

  it.each(APPS)('$kind still has its data after the upgrade', ({ read }) =>
    eventually(read).toEqual('apple'),
  )

  it('"keelson app list" says what should replace ZooKeeper and ingress-nginx', async () => {
    const listing = (): Promise<string> => keelson(node, 'app', 'list')

    await eventually(listing).toMatch(/Kafka.* copy the topics to a new Kafka app/)
    await eventually(listing).toMatch(/Ingress.* set controller to traefik/)
  })

  // The node has no image of ingress-nginx, so no request is in flight.
  it('an Ingress app answers at the same Service address after its controller is switched to Traefik', async () => {
    const address = await node.serviceAddress(NAMESPACE, 'ingress-controller')
    await addImage(node, TRAEFIK)

    await testApp(() => tenant, 'Ingress', 'ingress').apply({ controller: 'traefik', replicas: 1 })

    await eventually(() => node.run('curl', ['-s', address])).toMatch('404 page not found')
  })
})
