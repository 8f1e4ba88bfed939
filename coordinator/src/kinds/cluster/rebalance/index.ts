/** Executes rebalance and drain plans in order and within their limits. */
import type { RebalanceLimits, RebalancePlan } from '@keelson/shared/model'
import type { FailoverNodeChange } from '../../../placement/index.ts'
import { defineKind } from '../../kind.ts'
import { decideAssignFailoverNodes } from './failover-nodes.ts'
import { decideApplyRebalance, decidePauseRebalance, decideResumeRebalance } from './rebalance.ts'
import { decideAdvanceRebalance } from './step.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly AssignFailoverNodes: { readonly failoverNodes: readonly FailoverNodeChange[] }
    readonly ApplyRebalance: {
      readonly plan: RebalancePlan
      /** A limit of 0, or an empty list of windows, is taken from the placement policy. */
      readonly limits: RebalanceLimits
    }
    /** An empty `operation` means the rebalance in progress. */
    readonly PauseRebalance: { readonly operation: string }
    readonly ResumeRebalance: { readonly operation: string }
    readonly AdvanceRebalance: { readonly operation: string }
  }
}

export const rebalance = defineKind({
  decisions: {
    AssignFailoverNodes: decideAssignFailoverNodes,
    ApplyRebalance: decideApplyRebalance,
    PauseRebalance: decidePauseRebalance,
    ResumeRebalance: decideResumeRebalance,
    AdvanceRebalance: decideAdvanceRebalance,
  },
})
