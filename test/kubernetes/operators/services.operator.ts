/** The services that a tenant runs for itself and its descendants, in real pods. */
import { afterAll, beforeAll, describe } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { installKeelson, startNode, type TestNode } from '../node/index.ts'
import { createTenant, type Tenant } from './apps/tenant.ts'
import { BUCKET_PARTS, bucketTests } from './services/bucket.ts'
import { ingressTests } from './services/ingress.ts'
import { monitoringTests } from './services/monitoring.ts'
import { MONITORING_PARTS } from './services/monitoring-stack.ts'
import { OTHER, updateTenant } from './services/tenants.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

const SUITE = 'tenant services'

describe.skipIf(lacksCharts(SUITE))(SUITE, () => {
  let node: TestNode
  let tenant: Tenant

  beforeAll(async () => {
    installTools(['test/kubernetes/operators'])
    node = await startNode()
    await installKeelson(node)
    tenant = await createTenant(node)
    await updateTenant(node, OTHER, {})
  })

  afterAll(() => node?.[Symbol.asyncDispose]())

  describe.concurrent.each([
    ['Ingress', (get: () => Tenant) => ingressTests(get, 'nginx'), ['ingress-nginx']],
    ['Bucket', bucketTests, BUCKET_PARTS],
    ['Monitoring', monitoringTests, MONITORING_PARTS],
  ] as const)('%s', (kind, declare, parts) => {
    const skip = lacksParts(kind, ...parts)
    describe('in pods', { concurrent: false, skip }, () => declare(() => tenant))
  })
})
