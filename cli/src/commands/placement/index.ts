/**
 * `keelson placement`: explain decisions, plan capacity, simulate failures, verify guarantees and
 * manage policies.
 */
import type { VerbGroup } from '../../verb/index.ts'
import { capacity } from './capacity.ts'
import { explain } from './explain.ts'
import { policy } from './policy/index.ts'
import { rebalance } from './rebalance/index.ts'
import { verify } from './verify.ts'
import { whatIf } from './what-if.ts'

/** The noun. */
export const placement: VerbGroup = {
  name: 'placement',
  summary: 'explain placement, plan capacity and rebalance',
  verbs: [explain, capacity, whatIf, verify, rebalance, policy],
}
