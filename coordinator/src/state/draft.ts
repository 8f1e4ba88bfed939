/**
 * Collects the writes of one transaction. A draft reads its own writes, numbers events, and raises
 * the desired-state generation of each affected node once.
 */
import { assert } from '@keelson/shared/errors'
import { type Event, type EventType, eventMessage, type Role } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { eventId, type RecordKind, type RecordTypes, type Write } from './records.ts'

/** Writes of one transaction, at most; the store takes 127 operations, the rest is for guards. */
export const MAXIMUM_WRITES = 120

/** The time, actor and fresh ID of a command, which a pure decision cannot get by itself. */
export interface Stamp {
  readonly now: number
  /** "user/<name>", "node/<name>" or "controller/<name>". */
  readonly actor: string
  /** The user's role; absent for nodes and controllers. */
  readonly role?: Role
  /** A UUID for the object that the command creates, if any. */
  readonly uid: string
  readonly conditions?: RequestConditions | undefined
}

/** What an API request demands of its command, whatever the command is. */
export interface RequestConditions {
  /** The resource that the client means. An empty UID and generation 0 are not checked. */
  readonly expected?: {
    readonly noun: string
    readonly id: string
    readonly uid: string
    readonly generation: number
  }
  /** The idempotency key to store with the change. */
  readonly key?: {
    readonly id: string
    readonly requestHash: string
    readonly tenant: string
    /** The kinds of resource that the response can contain. */
    readonly kinds: readonly RecordKind[]
  }
}

/** Writes being collected. */
export interface Draft {
  readonly state: StateView
  readonly stamp: Stamp
  get<K extends RecordKind>(kind: K, id: string): RecordTypes[K] | undefined
  put<K extends RecordKind>(kind: K, id: string, value: RecordTypes[K]): void
  remove(kind: RecordKind, id: string): void
  /** The node's desired state changes with this transaction. */
  touchNode(node: string): void
  event(type: EventType, reason: string, subject: string, message: string): void
  decision<T>(outcome: T): { readonly writes: readonly Write[]; readonly outcome: T }
}

/** An empty draft on a state. */
export function createDraft(state: StateView, stamp: Stamp): Draft {
  const writes: Write[] = []
  let sequence = state.lastEventSequence

  // There are few: going through them is quicker than making a key.
  const written = (kind: RecordKind, id: string) =>
    writes.find((one) => one.kind === kind && one.id === id)

  function write(kind: RecordKind, id: string, value: unknown): void {
    const before = written(kind, id)
    writes[before ? writes.indexOf(before) : writes.length] = { kind, id, value } as Write
  }

  return {
    state,
    stamp,
    get(kind, id) {
      const own = written(kind, id)
      if (own) return own.value as never
      return state.table(kind).get(id)
    },
    put: write,
    remove: (kind, id) => write(kind, id, undefined),
    touchNode(node) {
      if (written('generation', node)) return

      const before = state.generations.get(node)?.generation ?? 0
      write('generation', node, { generation: before + 1 })
    },
    event(type, reason, subject, message) {
      sequence++
      const event: Event = {
        sequence,
        time: stamp.now,
        type,
        reason,
        subject,
        message: eventMessage(message),
        actor: stamp.actor,
      }

      write('event', eventId(sequence), event)
    },
    decision(outcome) {
      assert(writes.length <= MAXIMUM_WRITES, `${writes.length} writes in one transaction`)
      return { writes: [...writes], outcome }
    },
  }
}
