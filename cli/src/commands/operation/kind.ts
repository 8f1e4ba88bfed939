/** Defines the table columns and detail view of long-running operations. */
import {
  type Operation,
  OperationPhase,
  operationKindToJSON,
  operationPhaseToJSON,
} from '@keelson/shared/api'
import { age, enumLabel, timeAndAge, toneOf } from '../../output/index.ts'
import { identityFields, type Kind, lifeFields, metaColumns } from '../../resource/index.ts'

/** An operation's phase as a word. */
export function operationPhase({ phase }: Operation): string {
  return enumLabel(operationPhaseToJSON(phase), 'OPERATION_PHASE_')
}

/** Whether it goes on. */
export function isRunning({ phase }: Operation): boolean {
  return phase === OperationPhase.OPERATION_PHASE_RUNNING
}

/** The message, followed by what the operation waits for, for how long, and the way out. */
function statusLine({ message, waiting }: Operation, nowMs: number): string {
  if (!waiting) return message

  const { reason, remedy, since, stalled } = waiting
  const wait = `${stalled ? 'stalled, ' : ''}waiting ${age(since, nowMs)} for ${reason}`
  return [message, wait, remedy].filter(Boolean).join('; ')
}

function kindOf({ kind }: Operation): string {
  return enumLabel(operationKindToJSON(kind), 'OPERATION_KIND_')
}

/** How operations are shown. */
export const operationKind: Kind<Operation> = {
  singular: 'operation',
  plural: 'operations',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'KIND', cell: kindOf },
    { title: 'SUBJECT', cell: ({ subject }) => subject },
    { title: 'PHASE', cell: operationPhase, tone: toneOf },
    { title: 'DONE', cell: ({ progressPercent }) => `${progressPercent}%`, right: true },
    ...metaColumns<Operation>(nowMs),
    { title: 'ENDED', cell: ({ finishedAt }) => age(finishedAt, nowMs), wide: true },
    { title: 'MESSAGE', cell: (operation) => statusLine(operation, nowMs) },
  ],
  describe(item, to, nowMs) {
    const phase = operationPhase(item)
    to.fields([
      ...identityFields(item.meta),
      ['Kind', kindOf(item)],
      ['Subject', item.subject],
      ['Started by', item.startedBy ?? ''],
      ['Phase', phase, toneOf(phase)],
      ['Done', `${item.progressPercent}%`],
      ['Message', item.message],
      ['Waiting for', item.waiting?.reason ?? ''],
      ['Waiting since', timeAndAge(item.waiting?.since, nowMs)],
      ['Next step', item.waiting?.remedy ?? ''],
      ...lifeFields(item.meta, nowMs),
      ['Ended', timeAndAge(item.finishedAt, nowMs)],
    ])
  },
}
