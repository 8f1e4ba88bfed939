/**
 * `keelson placement`: plan capacity, simulate failures, verify guarantees and
 * manage policies.
 */
import { defineGroup, type VerbGroup } from '../../verb/index.ts'
import { capacity } from './capacity.ts'
import { policy } from './policy/index.ts'
import { rebalance } from './rebalance/index.ts'
import { verify } from './verify.ts'
import { whatIf } from './what-if.ts'

export const placement: VerbGroup = {
  name: 'placement',
  summary: 'plan capacity, simulate failures and rebalance',
  verbs: [
    defineGroup('capacity', 'show how many more VMs or volumes fit', [capacity]),
    whatIf,
    verify,
    rebalance,
    policy,
  ],
}
