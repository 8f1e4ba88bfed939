/** The metadata that marks a network policy as belonging to a SecurityGroup. */
import { type KubeMeta, type KubeObject, ownerReference } from '../../api-server/index.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'
import { KIND, type SecurityGroup } from './definition.ts'

/** On each policy, with the name of its group. */
export const GROUP_NAME_LABEL = 'keelson.io/security-group'
/** On policies that stand for a group, as Cozystack marks them. */
const MARK = { 'sdn.cozystack.io/securitygroup': 'true' }

/** The metadata of a policy, which goes with its group. */
export function policyMetadata(group: SecurityGroup, name: string): KubeMeta {
  const { metadata } = group
  return {
    name,
    ...(metadata.namespace && { namespace: metadata.namespace }),
    labels: { ...MANAGED_BY_LABEL, ...MARK, [GROUP_NAME_LABEL]: metadata.name },
    ownerReferences: [ownerReference(KIND, group)],
  }
}

/** Whether a policy with one of our names has another owner and purpose. */
export function isForeign(seen: KubeObject): boolean {
  const { labels = {} } = seen.metadata
  return (
    !isManagedByKeelson(seen) &&
    !Object.entries(MARK).every(([name, value]) => labels[name] === value)
  )
}
