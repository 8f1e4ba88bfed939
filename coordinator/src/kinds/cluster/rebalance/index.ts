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
      /** 0 and no windows leave a limit to the policy. */
      readonly limits: RebalanceLimits
    }
    /** Without an operation the one under way. */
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
