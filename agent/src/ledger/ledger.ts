/**
 * The ledger is the agent's durable copy of its desired state, written before it is applied. It
 * restores volumes after a reboot without a coordinator, and keeps an older state from replacing a
 * newer one. It also marks items as provisioned before they are reported, so missing data is
 * detected as lost whatever the coordinator knows.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredReplica, DesiredSnapshot, DesiredState } from '@keelson/shared/model'
import { keepEncryption } from './encryption.ts'

/** A replica or snapshot that is in its pool. */
export interface ProvisionedItem {
  readonly kind: 'Replica' | 'Snapshot'
  /** Of the volume, or of the snapshot. */
  readonly uid: string
  readonly poolUid: string
}

/** Stores the desired state. */
export interface Ledger {
  /** The last stored desired state; undefined if there is none or it cannot be trusted. */
  current(): DesiredState | undefined
  /** The error found in the stored desired state at startup, if any. */
  readonly damage: KeelsonError | undefined
  /**
   * Replaces the desired state, and resolves once it is durable. An item stays `provisioned` as
   * long as it should be present in the same pool. Throws FAILED_PRECONDITION for an older state or
   * one for another cluster or node, and UNAVAILABLE on disk failure; both leave the stored state
   * unchanged.
   */
  store(desired: DesiredState): Promise<void>
  /**
   * Marks created items `provisioned` in the stored desired state, and resolves once that is
   * durable. Skips items that should no longer be present, and writes nothing if nothing changes.
   * Throws UNAVAILABLE on disk failure.
   */
  recordMade(items: readonly ProvisionedItem[]): Promise<void>
}

/**
 * Throws FAILED_PRECONDITION unless `next` may replace `stored`. The same generation is allowed,
 * because every session starts with it.
 */
export function checkSuccessor(
  stored: DesiredState | undefined,
  next: DesiredState,
  node: string,
): void {
  if (next.node !== node) throw refused(`it is for node "${next.node}", this is "${node}"`)
  if (stored === undefined) return

  if (next.clusterId !== stored.clusterId) {
    throw refused(
      `it is for cluster ${next.clusterId}, but this node belongs to ${stored.clusterId}`,
    )
  }

  if (next.generation < stored.generation) {
    throw refused(
      `its generation is ${next.generation}, but ${stored.generation} is already stored`,
    )
  }
}

/** `next` as it takes the place of `stored`. Raises as `checkSuccessor` does. */
export function mergeNextDesiredState(
  stored: DesiredState | undefined,
  next: DesiredState,
  node: string,
): DesiredState {
  checkSuccessor(stored, next, node)
  return stored === undefined
    ? next
    : markProvisioned(keepEncryption(stored, next), madeIn(stored, next))
}

/** The desired state with these items marked `provisioned`; the same object if they all are. */
export function markProvisioned(
  document: DesiredState,
  made: readonly ProvisionedItem[],
): DesiredState {
  const keys = new Set(made.map(keyOf))
  let changed = false

  const mark = <T extends DesiredReplica | DesiredSnapshot>(item: T): T => {
    if (item.provisioned || item.intent === 'Absent' || !keys.has(keyOf(itemOf(item)))) return item

    changed = true
    return { ...item, provisioned: true }
  }

  const replicas = document.replicas.map(mark)
  const snapshots = document.snapshots.map(mark)
  return changed ? { ...document, replicas, snapshots } : document
}

/** An item that is to go may come back under its uid, and is then made from the beginning. */
function madeIn(stored: DesiredState, next: DesiredState): ProvisionedItem[] {
  const pick = ({ replicas, snapshots }: DesiredState, isMarked: boolean) =>
    [...replicas, ...snapshots].filter(
      ({ intent, provisioned }) => intent === 'Present' && Boolean(provisioned) === isMarked,
    )

  const unmarked = new Set(pick(next, false).map(uidOf))
  if (unmarked.size === 0) return []
  return pick(stored, true)
    .filter((item) => unmarked.has(uidOf(item)))
    .map(itemOf)
}

const uidOf = (item: DesiredReplica | DesiredSnapshot) =>
  'role' in item ? item.volumeUid : item.uid

function itemOf(wanted: DesiredReplica | DesiredSnapshot): ProvisionedItem {
  const { poolUid } = wanted
  return 'role' in wanted
    ? { kind: 'Replica', uid: wanted.volumeUid, poolUid }
    : { kind: 'Snapshot', uid: wanted.uid, poolUid }
}

function keyOf({ kind, uid, poolUid }: ProvisionedItem): string {
  return `${kind}/${uid}/${poolUid}`
}

function refused(why: string): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', `desired state refused: ${why}`)
}

/** A ledger that dies with the process, for tests and for the simulation. */
export function createMemoryLedger(node: string, initial?: DesiredState): Ledger {
  let stored = initial
  return {
    damage: undefined,
    current: () => stored,
    async store(desired) {
      stored = mergeNextDesiredState(stored, desired, node)
    },
    async recordMade(items) {
      stored &&= markProvisioned(stored, items)
    },
  }
}
