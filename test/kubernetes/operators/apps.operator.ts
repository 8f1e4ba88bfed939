/** Managed apps in real pods, with real clients. Select an app with `-t`. */
import { afterAll, beforeAll, describe } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { installKeelson, startNode, type TestNode } from '../node/index.ts'
import { httpCacheTests, tcpBalancerTests } from './apps/balancers.ts'
import { clickHouseTests } from './apps/clickhouse.ts'
import { BARMAN_MANIFEST, CNPG_MANIFEST } from './apps/cloudnative-pg.ts'
import { etcdTests } from './apps/etcd.ts'
import { ferretDbTests } from './apps/ferretdb.ts'
import { kafkaTests } from './apps/kafka.ts'
import { kamajiTests } from './apps/kamaji.ts'
import { mariaDbBackupTests, mariaDbTests } from './apps/mariadb.ts'
import { installMonitoringKinds } from './apps/metrics.ts'
import { natsTests } from './apps/nats.ts'
import { postgresBackupTests, postgresTests } from './apps/postgres.ts'
import { rabbitMqTests } from './apps/rabbitmq.ts'
import { redisTests } from './apps/redis.ts'
import { seaweedFsTests } from './apps/seaweedfs.ts'
import { serverTests } from './apps/servers.ts'
import { createTenant, type Tenant } from './apps/tenant.ts'
import { vpnTests } from './apps/vpn.ts'
import { lacksParts } from './supplied-parts.ts'

let node: TestNode
let tenant: Tenant

/**
 * The apps can starve a small machine until the layer loses its Lease again and again. On a kept
 * node, `main.ts --update` restores both replicas.
 */
async function disableLeaderElection(): Promise<void> {
  const path = '/apis/apps/v1/namespaces/keelson-csi/deployments/keelson-kubernetes'
  const { template } = (await node.ask('GET', path)).body.spec
  for (const container of template.spec.containers) {
    container.args = container.args.filter((flag: string) => !flag.startsWith('--leader-'))
    container.livenessProbe = undefined
  }
  await node.ask('PATCH', path, { spec: { replicas: 1, template } })
  await node.kubectl('rollout', 'status', 'deployment', '-n', 'keelson-csi', '--timeout=10m')
}

beforeAll(async () => {
  installTools(['test/kubernetes/operators'])
  node = await startNode()
  await installKeelson(node)
  await disableLeaderElection()
  await installMonitoringKinds(node)
  tenant = await createTenant(node)
})

afterAll(() => node?.[Symbol.asyncDispose]())

// The apps mostly wait, so they run side by side.
describe.concurrent.for([
  ['TCPBalancer', tcpBalancerTests],
  ['HTTPCache', httpCacheTests],
  ['NATS', natsTests],
  ['SeaweedFS', seaweedFsTests, CNPG_MANIFEST],
  ['Postgres', postgresTests, CNPG_MANIFEST],
  ['Postgres backups', postgresBackupTests, CNPG_MANIFEST, BARMAN_MANIFEST],
  ['FerretDB', ferretDbTests],
  ['MariaDB', mariaDbTests],
  ['MySQL backups', mariaDbBackupTests],
  ['Redis', redisTests],
  ['RabbitMQ', rabbitMqTests],
  ['Kafka', kafkaTests],
  ['ClickHouse', clickHouseTests],
  ['Etcd', etcdTests],
  ['VPN', vpnTests],
  ['Kamaji', kamajiTests],
  ['servers without their operators', serverTests],
] as const)('%s', ([title, declare, ...parts]) => {
  const skip = lacksParts(title, ...parts)
  describe('in pods', { concurrent: false, skip }, () => declare(() => tenant))
})
