/** What the administrator does to the test's tenant and its sibling. */
import { expect } from 'vitest'
import type { TestNode } from '../../node/index.ts'
import { eventually } from '../apps/tenant.ts'

/** The sibling's namespace. */
export const OTHER = 'tenant-other'
/** API version of tenants and apps. */
export const APPS_VERSION = 'apps.cozystack.io/v1alpha1'
const TENANTS = `/apis/${APPS_VERSION}/namespaces/tenant-root/tenants`

/** Creates a child of the root tenant or merges into its spec, and waits for the effect. */
export async function updateTenant(node: TestNode, namespace: string, spec: object): Promise<void> {
  const name = namespace.replace('tenant-', '')
  await node.ask('POST', TENANTS, { apiVersion: APPS_VERSION, kind: 'Tenant', metadata: { name } })
  const answer = await node.ask('PATCH', `${TENANTS}/${name}`, { spec })
  expect(answer.status, answer.body.message).toBe(200)
  await eventually(async () => {
    const { metadata, status } = (await node.ask('GET', `${TENANTS}/${name}`)).body
    return status.observedGeneration === metadata.generation && status.conditions[0].status
  }).toEqual('True')
}
