/** Derives an app's status label from its conditions. */
import type { App, AppPhase, Condition } from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import type { StatusLabel } from '../../status-labels.ts'

const PHASES: Readonly<Record<AppPhase, StatusLabel>> = {
  Ready: ['ok', 'Ready'],
  Deleting: ['work', 'Being deleted'],
  Progressing: ['work', 'In progress'],
  Blocked: ['bad', 'Blocked'],
}

/** After so long an operator does not just work on it. */
const PATIENCE_MS = 600_000

/** The condition that says whether an app works. */
export function findReadyCondition({ status }: App): Condition | undefined {
  return status.conditions.find(({ type }) => type === 'Ready')
}

export function appStatusLabel(app: App): StatusLabel {
  const since = findReadyCondition(app)?.lastTransitionAt ?? app.meta.createdAt
  const isLong = app.status.phase === 'Progressing' && serverNow() - since > PATIENCE_MS
  return isLong ? ['warn', 'Not ready'] : PHASES[app.status.phase]
}
