/** The setup that the suites of managed apps share: a test node with Keelson and a tenant. */
import { afterAll, beforeAll } from 'vitest'
import { installTools } from '../../../suites/packages.ts'
import { installKeelson, startNode, type TestNode } from '../../node/index.ts'
import { installMonitoringKinds } from './metrics.ts'
import { createTenant, type Tenant } from './tenant.ts'

/**
 * The apps can starve a small machine until the layer loses its Lease again and again. On a kept
 * node, `main.ts --update` restores both replicas.
 */
export async function disableLeaderElection(node: TestNode): Promise<void> {
  const path = '/apis/apps/v1/namespaces/keelson-csi/deployments/keelson-kubernetes'
  const { template } = (await node.ask('GET', path)).body.spec
  for (const container of template.spec.containers) {
    container.args = container.args.filter((flag: string) => !flag.startsWith('--leader-'))
    container.livenessProbe = undefined
  }

  await node.ask('PATCH', path, { spec: { replicas: 1, template } })
  await node.kubectl('rollout', 'status', 'deployment', '-n', 'keelson-csi', '--timeout=10m')
}

/** Declares the hooks of the current suite, and returns a getter for its tenant. */
export function useTenant(): () => Tenant {
  let node: TestNode | undefined
  let tenant: Tenant

  beforeAll(async () => {
    installTools(['test/kubernetes/operators'])
    node = await startNode()
    await installKeelson(node)
    await disableLeaderElection(node)
    await installMonitoringKinds(node)
    tenant = await createTenant(node)
  })
  afterAll(() => node?.[Symbol.asyncDispose]())

  return () => tenant
}
