/** Managed apps in real pods, with real clients. Select an app with `-t`. */
import { afterAll, beforeAll, describe } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { installKeelson, startNode, type TestNode } from '../node/index.ts'
import { httpCacheTests, tcpBalancerTests } from './apps/balancers.ts'
import { installMonitoringKinds } from './apps/metrics.ts'
import { natsTests } from './apps/nats.ts'
import { postgresBackupTests, postgresTests } from './apps/postgres.ts'
import { seaweedFsTests } from './apps/seaweedfs.ts'
import { serverTests } from './apps/servers.ts'
import { createTenant, type Tenant } from './apps/tenant.ts'

let node: TestNode
let tenant: Tenant

beforeAll(async () => {
  installTools(['test/kubernetes/operators'])
  node = await startNode()
  await installKeelson(node)
  await installMonitoringKinds(node)
  tenant = await createTenant(node)
})

afterAll(() => node?.[Symbol.asyncDispose]())

// The apps mostly wait, so they run side by side.
describe.concurrent.each([
  ['TCPBalancer', tcpBalancerTests],
  ['HTTPCache', httpCacheTests],
  ['NATS', natsTests],
  ['SeaweedFS', seaweedFsTests],
  ['Postgres', postgresTests],
  ['Postgres backups', postgresBackupTests],
  ['servers without their operators', serverTests],
] as const)('%s', (_, declare) => {
  describe('in pods', { concurrent: false }, () => declare(() => tenant))
})
