/** Checks the preconditions of an API request, and stores its idempotency key with its writes. */
import { KeelsonError } from '@keelson/shared/errors'
import type { RecordKind, Stamp, StateView } from '../../state/index.ts'
import { findResource } from '../across-kinds/labels.ts'
import type { Decision } from '../common/command.ts'
import { requireFound } from '../common/lookup.ts'
import type { NamedKind } from '../common/tenancy.ts'

declare module '../../state/records.ts' {
  interface RecordTypes {
    readonly idempotencyKey: AppliedRequest
  }
}

/** A request that had an idempotency key and was accepted. */
export interface AppliedRequest {
  readonly requestHash: string
  /** Of the caller; empty for a cluster-wide token. */
  readonly tenant: string
  readonly time: number
  /** Empty if the request started none. */
  readonly operation: string
  /** The resources of the response. */
  readonly resources: readonly ResourceReference[]
}

interface ResourceReference {
  readonly kind: NamedKind
  readonly id: string
  readonly uid: string
}

/** Raises FAILED_PRECONDITION for another UID, and ABORTED for another generation. */
export function enforcePreconditions(
  state: StateView,
  { conditions }: Pick<Stamp, 'conditions'>,
): void {
  if (!conditions?.expected) return

  const { generation, id, noun, uid } = conditions.expected
  const kind: NamedKind = findResource(noun).kind
  const { meta } = requireFound(state.table(kind).get(id), noun, id)
  if (uid !== '' && uid !== meta.uid) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `${noun} "${id}" is not the expected resource: its UID is ${meta.uid}`,
      { reason: 'uid-mismatch', details: ['the name now belongs to another resource'] },
    )
  }

  if (generation !== 0 && generation !== meta.generation) {
    throw new KeelsonError(
      'ABORTED',
      `${noun} "${id}" has changed: its generation is ${meta.generation}, expected ${generation}`,
      { reason: 'generation-mismatch', details: ['read it again and retry the change'] },
    )
  }
}

/** The key is in the transaction of the change, so neither is ever stored without the other. */
export function withIdempotencyKey(state: StateView, stamp: Stamp, decision: Decision): Decision {
  if (!stamp.conditions?.key) return decision

  const { id, kinds, requestHash, tenant } = stamp.conditions.key
  const ids = decision.outcome.snapshots ?? [decision.outcome.name]
  const value: AppliedRequest = {
    requestHash,
    tenant,
    time: stamp.now,
    operation: decision.outcome.operation ?? '',
    resources: kinds.flatMap((kind) =>
      ids.flatMap((one) => resultOf(state, decision, kind, one) ?? []),
    ),
  }

  return { ...decision, writes: [...decision.writes, { kind: 'idempotencyKey', id, value }] }
}

/** A record that the outcome names, if the decision wrote it or had nothing to write. */
function resultOf(
  state: StateView,
  { writes }: Decision,
  recordKind: RecordKind,
  id: string,
): ResourceReference | undefined {
  const kind = recordKind as NamedKind
  const write = writes.find((one) => one.kind === kind && one.id === id)
  if (!write && writes.length > 0) return undefined

  const stored = state.table(kind).get(id)
  const record = (write?.value as typeof stored) ?? stored
  return record && { kind, id, uid: record.meta.uid }
}
