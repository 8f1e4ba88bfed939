/**
 * Detects retried rollbacks and reinstalls by storing the client's request ID as a label of the
 * operation. They create nothing whose name would identify a retry.
 */

import { KeelsonError } from '@keelson/shared/errors'
import { type ObjectMeta, type Operation, type Snapshot, subjectName } from '@keelson/shared/model'
import {
  createTally,
  type Draft,
  isAllowanceUsed,
  type StateView,
  type TenantAllowance,
} from '../../state/index.ts'
import type { Labels } from './command.ts'
import { refuseInvalid } from './refuse.ts'

const REQUEST_LABEL = 'keelson.io/request-id'
const SNAPSHOT_LABEL = 'keelson.io/snapshot-uid'
/** The UID of the object that an operation works on. */
export const SUBJECT_LABEL = 'keelson.io/subject-uid'
const REQUEST_ID = /^[a-z\d]([\w.-]{0,61}[a-z\d])?$/i

/** How long request IDs and idempotency keys are remembered, however many others arrive. */
export const RETRY_PERIOD_MS = 86_400_000
const REQUEST_IDS: TenantAllowance = { limit: 10_000, reserved: 20 }

const countRequestIds = createTally(({ meta }: Operation) =>
  REQUEST_LABEL in meta.labels ? (meta.tenant ?? '') : '',
)

/** Whether the operation has to stay, because a retry of its request would otherwise act again. */
export function mayBeRetried({ finishedAt, meta }: Operation, now: number): boolean {
  return REQUEST_LABEL in meta.labels && now <= (finishedAt ?? now) + RETRY_PERIOD_MS
}

/** Refuses a new ID or key, because forgetting an older one could make its retry act twice. */
export function refuseTooManyIds(tenant: string, noun: string, { limit }: TenantAllowance): never {
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `tenant "${tenant}" has reached the limit of ${limit} ${noun}s in 24 hours`,
    {
      reason: 'over-quota',
      details: [`nothing was changed; try again when older ones have expired, or send no ${noun}`],
    },
  )
}

function metaOf(state: StateView, subject: string): ObjectMeta | undefined {
  const table = subject.startsWith('vm/') ? state.virtualMachines : state.volumes
  return table.get(subjectName({ subject }))?.meta
}

type AnySnapshot = Pick<Snapshot, 'meta'>

/** The operation that a request with this ID started on the subject. */
export function operationOfRequest(
  state: StateView,
  subject: string,
  requestId: string,
): Operation | undefined {
  if (requestId === '') return undefined

  // Older operations belong to an earlier object of the same name.
  const { createdAt: since = 0, uid = '' } = metaOf(state, subject) ?? {}
  const matches = [...state.operations.values()].filter(
    (one) => one.subject === subject && one.meta.labels[REQUEST_LABEL] === requestId,
  )

  // If the clock was set back, only the snapshot shows that this is still the same object.
  const hasSnapshot = ({ meta: { labels } }: Operation): boolean =>
    [...state.snapshots.values(), ...state.table('vmSnapshot').values()].some(
      ({ meta }) => meta.uid === labels[SNAPSHOT_LABEL],
    )

  const isOfObject = ({ meta }: Operation): boolean =>
    meta.createdAt >= since || meta.labels[SUBJECT_LABEL] === uid

  return matches.find(isOfObject) ?? matches.find(hasSnapshot)
}

/** The operation's name if this is a retry. INVALID_ARGUMENT if the ID was for another snapshot. */
export function retriedRollback(
  state: StateView,
  subject: string,
  requestId: string,
  snapshot: AnySnapshot,
): string | undefined {
  const meta = operationOfRequest(state, subject, requestId)?.meta
  if (meta && meta.labels[SNAPSHOT_LABEL] !== snapshot.meta.uid) {
    refuseInvalid(
      `request_id: "${requestId}" was used for a rollback to another snapshot; choose a new one`,
    )
  }

  return meta?.name
}

/** Labels a new rollback with its request, if that has an ID. */
export function recordRequest(
  draft: Draft,
  name: string,
  requestId: string,
  snapshot: AnySnapshot,
): void {
  labelRequest(draft, name, requestId, { [SNAPSHOT_LABEL]: snapshot.meta.uid })
}

/** Labels a new operation with its request's ID, if any, and with what a retry has to match. */
export function labelRequest(
  draft: Draft,
  name: string,
  requestId: string,
  parameters: Labels,
): void {
  if (requestId === '') return

  if (!REQUEST_ID.test(requestId)) {
    refuseInvalid('request_id: use up to 63 letters and digits, with "-", "_" or "." between them')
  }

  const operation = draft.get('operation', name)!
  const tenant = metaOf(draft.state, operation.subject)?.tenant ?? ''
  if (isAllowanceUsed(countRequestIds(draft.state.operations), tenant, REQUEST_IDS)) {
    refuseTooManyIds(tenant, 'request ID', REQUEST_IDS)
  }

  const labels = { [REQUEST_LABEL]: requestId, ...parameters }
  draft.put('operation', name, { ...operation, meta: { ...operation.meta, labels } })
}
