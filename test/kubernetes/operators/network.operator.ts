/** The bundles' MetalLB, Kube-OVN and Multus in real pods, with real packets. */
import { afterAll, beforeAll, describe } from 'vitest'
import { installKeelson, startNode, type TestNode } from '../node/index.ts'
import { createTenant, type Tenant } from './apps/tenant.ts'
import { installKubeOvn, installMetalLb } from './network/components.ts'
import { loadBalancerTests } from './network/load-balancer.ts'
import { vpcTests } from './network/vpc.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

const TITLE = 'the platform network'
const PARTS = ['kube-ovn', 'multus', 'metallb-controller', 'metallb-speaker']

describe.skipIf(lacksCharts(TITLE) || lacksParts(TITLE, ...PARTS))(TITLE, () => {
  let node: TestNode
  let apps: Tenant
  let bank: Tenant

  beforeAll(async () => {
    node = await startNode()
    await installKeelson(node)
    apps = await createTenant(node)
    bank = await createTenant(node, 'bank')
  })
  beforeAll(() => installKubeOvn(node))
  afterAll(() => node?.[Symbol.asyncDispose]())

  // The tests mostly wait, so the two groups run side by side.
  describe.concurrent('MetalLB', () => {
    beforeAll(() => installMetalLb(node))
    describe('in layer 2 mode', { concurrent: false }, () => loadBalancerTests(() => apps))
  })
  describe.concurrent('VirtualPrivateCloud', () => {
    describe('on Kube-OVN', { concurrent: false }, () =>
      vpcTests(
        () => apps,
        () => bank,
      ),
    )
  })
})
