/** Managed apps in real pods, with real clients. Select an app with `-t`. */
import { describe } from 'vitest'
import { httpCacheTests, tcpBalancerTests } from './apps/balancers.ts'
import { clickHouseTests } from './apps/clickhouse.ts'
import { BARMAN_MANIFEST, CNPG_PARTS } from './apps/cloudnative-pg.ts'
import { etcdTests } from './apps/etcd.ts'
import { ferretDbTests } from './apps/ferretdb.ts'
import { kamajiTests } from './apps/kamaji.ts'
import { mariaDbBackupTests, mariaDbTests } from './apps/mariadb.ts'
import { natsTests } from './apps/nats.ts'
import { postgresTests } from './apps/postgres.ts'
import { postgresBackupTests } from './apps/postgres-backups.ts'
import { rabbitMqTests } from './apps/rabbitmq.ts'
import { seaweedFsTests } from './apps/seaweedfs.ts'
import { serverTests } from './apps/servers.ts'
import { useTenant } from './apps/suite.ts'
import { vpnTests } from './apps/vpn.ts'
import { lacksParts } from './supplied-parts.ts'

const tenant = useTenant()

// The apps mostly wait, so they run side by side.
describe.concurrent.for([
  ['TCPBalancer', tcpBalancerTests],
  ['HTTPCache', httpCacheTests],
  ['NATS', natsTests],
  ['SeaweedFS', seaweedFsTests, ...CNPG_PARTS],
  ['Postgres', postgresTests, ...CNPG_PARTS],
  ['Postgres backups', postgresBackupTests, ...CNPG_PARTS, BARMAN_MANIFEST],
  ['FerretDB', ferretDbTests],
  ['MariaDB', mariaDbTests],
  ['MySQL backups', mariaDbBackupTests],
  ['RabbitMQ', rabbitMqTests],
  ['ClickHouse', clickHouseTests],
  ['Etcd', etcdTests],
  ['VPN', vpnTests],
  ['Kamaji', kamajiTests],
  ['servers without their operators', serverTests],
] as const)('%s', ([title, declare, ...parts]) => {
  const skip = lacksParts(title, ...parts)
  describe('in pods', { concurrent: false, skip }, () => declare(tenant))
})
