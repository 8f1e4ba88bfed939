/**
 * Assembles PlacementService: placement explanations, capacity counts, simulations, guarantee
 * checks, rebalancing and policies.
 */
import type { PlacementServiceService } from '@keelson/shared/api'
import { guaranteeCheckCodec, placementPolicyCodec, required } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type RunPlacementQuery, runQueryInline } from '../../placement-worker/index.ts'
import type { CurrentTerm } from '../term.ts'
import { capacityHandlers } from './capacity.ts'
import { explainHandlers } from './explain.ts'
import { guaranteeHandlers, truncateGuaranteeCheck } from './guarantees.ts'
import { policyHandlers } from './policy.ts'
import { rebalanceHandlers } from './rebalance.ts'
import { whatIfHandlers } from './what-if.ts'

/** PlacementService; what takes long is given to `ask`. */
export function placementHandlers(
  current: CurrentTerm,
  ask: RunPlacementQuery = runQueryInline,
): ServiceHandlers<typeof PlacementServiceService> {
  const policies = policyHandlers(current)
  return {
    ...explainHandlers(current),
    ...capacityHandlers(current, ask),
    ...whatIfHandlers(current, ask),
    ...guaranteeHandlers(current, ask),
    ...rebalanceHandlers(current, ask),
    ...policies,
    async setPolicy(request, context) {
      const response = await policies.setPolicy!(request, context)
      const policy = required(placementPolicyCodec).read(response.policy, 'policy')
      const { answer } = await ask(current().pipeline.state, 'broken', policy)
      const brokenGuarantees = answer.map((check) =>
        guaranteeCheckCodec.write(truncateGuaranteeCheck(check)),
      )

      return { ...response, brokenGuarantees }
    },
  }
}
