/**
 * Implements the Tenant kind, which gives each owner of resources a namespace with a quota, RBAC
 * and network isolation.
 */

import type { GroupKindModule } from '../apps-group/index.ts'
import { ATTACHMENT_POLICY } from './attachment-policy.ts'
import { createTenantController } from './controller.ts'
import { DEFINITION } from './definition.ts'
import { createLoadBalancerPolicyController, createVmAccessController } from './load-balancers.ts'
import { createLogOutputController } from './log-outputs.ts'
import { GUARD_POLICIES } from './policies.ts'
import { createTenantPublisher } from './publish.ts'
import { createQuotaController, createQuotaGranter } from './quota.ts'
import { TENANT_ROLES } from './roles.ts'
import { createRootDomainController } from './root-domain.ts'

export { confinedRules, EVERYWHERE } from './lan-rules.ts'
export {
  ALL_PODS,
  GROUPS_CHECKED,
  limitLabel,
  NETWORK_POLICIES,
  SENTINEL_PORT,
  servedPeers,
  TO_API_SERVER,
} from './network.ts'
export { SURROUNDINGS_KEY, watchSurroundings } from './surroundings.ts'

/** The kind, with all that belongs to it. */
export const TENANT_MODULE: GroupKindModule = {
  definition: DEFINITION,
  objects: [...TENANT_ROLES, ...GUARD_POLICIES, ...ATTACHMENT_POLICY],
  controllers(world) {
    const grant = createQuotaGranter(world)
    return [
      createTenantController(world, grant),
      createQuotaController(world, grant),
      createTenantPublisher(world),
      createRootDomainController(world),
      createLogOutputController(world),
      createVmAccessController(world),
      createLoadBalancerPolicyController(world),
    ]
  },
}
export type { Direction } from './group-limits.ts'
