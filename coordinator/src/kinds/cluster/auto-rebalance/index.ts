/** Automatic rebalancing: live-migrates VMs away from nodes with sustained CPU load. */
import { defineKind } from '../../kind.ts'
import { type AutomaticMove, decideAutomaticMove, decideRebalanceNotice } from './decisions.ts'
import type { RebalanceHistory } from './limits.ts'

export type { AutomaticMove } from './decisions.ts'
export { movesOfLastDay, whyOnHold } from './limits.ts'
export { type LoadSurvey, surveyLoad, type VmLoadSeries } from './survey.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly rebalanceHistory: RebalanceHistory
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly StartAutomaticMove: AutomaticMove
    readonly RecordRebalanceNotice: {
      readonly reason: 'RebalanceSuggested' | 'RebalanceBlocked'
      readonly node: string
      readonly message: string
    }
  }
}

export const autoRebalance = defineKind({
  decisions: {
    StartAutomaticMove: decideAutomaticMove,
    RecordRebalanceNotice: decideRebalanceNotice,
  },
})
