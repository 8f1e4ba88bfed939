/**
 * The `Store` interface, with only the guarantees that all engines share: `memory` for tests and
 * simulation, `lmdb` for one coordinator and etcd for several. A store is an ordered map from key
 * to text with one revision counter. Each transaction that changes something raises it, and each
 * record has the revision of its last write. A guard on that number is the only concurrency
 * control. Revisions follow commit order, but gaps mean nothing, and transactions committed
 * together may share one.
 */
import { refuseInvalid } from '@keelson/shared/errors'
import type { CoordinatorMember, StoreMember } from '@keelson/shared/model'

/** Most guards and operations of one transaction together: etcd's 128, less one of its engine's. */
export const MAX_TRANSACTION_ITEMS = 127
/**
 * Maximum transaction size: keys and values in UTF-8 plus `ITEM_OVERHEAD_BYTES` per item. Etcd
 * accepts 1.5 MiB; the rest is headroom for framing and for the guard that fences the leader.
 */
export const MAX_TRANSACTION_BYTES = 1_500_000
/** What one guard or operation costs beside its key and value when it is sent or stored. */
export const ITEM_OVERHEAD_BYTES = 32
/** Longest key. */
export const MAX_KEY_BYTES = 512

/** One record as it stands in the store. */
export interface KeyValue {
  readonly key: string
  /** Any well-formed text; the coordinator keeps JSON of a versioned record here. */
  readonly value: string
  /** Revision of the transaction that last wrote this record; 1 or more. */
  readonly modRevision: number
}

/** What a transaction demands of a record before it is applied. */
export interface Guard {
  readonly key: string
  /** The record's `modRevision`; 0 demands that there is no such record. */
  readonly modRevision: number
}

/** One write. Deleting a key that does not exist is allowed and changes nothing. */
export type Operation =
  | { readonly type: 'put'; readonly key: string; readonly value: string }
  | { readonly type: 'delete'; readonly key: string }

/** Operations that happen together or not at all. No key may be written twice. */
export interface Transaction {
  readonly guards: readonly Guard[]
  readonly operations: readonly Operation[]
  /** Skips ahead to this revision, as a restore does. */
  readonly minRevision?: number
}

/** The revision of a transaction that changes something in a store that is at `revision`. */
export function nextRevision(revision: number, { minRevision = 0 }: Transaction): number {
  return Math.max(revision + 1, minRevision)
}

/** One effect of a committed transaction. */
export interface Change {
  readonly revision: number
  readonly key: string
  /** The new value; `undefined` says the record was deleted. */
  readonly value: string | undefined
}

/** A part of a snapshot. */
export interface Page {
  /** Revision the whole snapshot shows; the same on every page of one `range`. */
  readonly revision: number
  /** In the order of their keys, and after those of the page before. */
  readonly records: readonly KeyValue[]
}

/** Facts about a store for `keelson cluster status`. */
export interface StoreStatus {
  readonly engine: 'memory' | 'lmdb' | 'etcd'
  /** Where the data is: a directory or endpoints; for a person. */
  readonly location: string
  /** Newest durable revision. */
  readonly revision: number
  readonly keys: number
  /** Space the data takes, with what the engine keeps for reuse. */
  readonly sizeBytes: number
  /** Space left where the data is, if the engine can know. */
  readonly freeBytes?: number
  /** Servers that keep the data together, if there are several. */
  readonly members?: readonly EtcdEndpoint[]
  /** The voting members of etcd, including those that are not among the configured endpoints. */
  readonly voters?: readonly EtcdVoter[]
  /** Set if the endpoints belong to more than one etcd cluster. */
  readonly separateClusters?: string
  /** Coordinators that have joined and were not forgotten, running or not. */
  readonly registered?: readonly RegisteredCoordinator[]
  /** Coordinators that share it, with the one that asks. */
  readonly coordinators?: readonly CoordinatorMember[]
  /** Why the store acknowledges nothing any more, if it had to stop, with its causes. */
  readonly failure?: string
}

/** A configured etcd endpoint. */
export interface EtcdEndpoint extends StoreMember {
  /** Names and IP addresses of its server. */
  readonly hosts: readonly string[]
}

/** A voting member of etcd. */
export interface EtcdVoter extends Pick<EtcdEndpoint, 'endpoint' | 'hosts'> {
  /** False for a member that no configured endpoint leads to, because it is not probed. */
  readonly isDown: boolean
}

/** The durable record of a coordinator. Its `node` is the value of `--node`. */
export interface RegisteredCoordinator extends Omit<CoordinatorMember, 'revision'> {
  /** An agent on the same server reports the same boot ID, even from another container. */
  readonly bootId: string
}

/**
 * An open store. Every method but `close` raises UNAVAILABLE once it is closed.
 *
 * A store has one owner. The `memory` and `lmdb` engines rely on it (whoever opens an `lmdb`
 * directory must hold that directory's lock); with etcd every transaction carries the leader's
 * election key as one more guard.
 */
export interface Store {
  /** Newest durable revision this side knows; 0 or more in an empty store. */
  readonly revision: number

  /**
   * Commits atomically and resolves with the transaction's revision once it is durable on stable
   * storage. Transactions take effect in the order of the calls; calls under way together share
   * one flush. A transaction that changes nothing resolves with a revision it saw.
   *
   * Raises INVALID_ARGUMENT past the limits above and ABORTED if a guard does not hold; nothing is
   * applied then and the store goes on. Raises RESOURCE_EXHAUSTED if there is no space (nothing is
   * applied), DATA_LOSS if the data is damaged, and UNAVAILABLE for every other failure, after
   * which the transaction may or may not have been applied. After one of these three every
   * transaction behind it is refused too and the store acknowledges nothing until it is closed
   * and reopened: what the owner holds in memory may be ahead of what is stored.
   */
  commit(transaction: Transaction): Promise<number>

  /** The record as of the newest durable revision. Raises DATA_LOSS if it is damaged. */
  get(key: string): Promise<KeyValue | undefined>

  /**
   * A consistent snapshot, at the newest durable revision, of all records whose key starts with
   * `prefix`. Yields at least one page, so an empty range still reports its revision. A caller that
   * stops early must leave the loop (`break`) or call `return`, because the snapshot holds space.
   * Raises DATA_LOSS if a record is corrupt, and OUT_OF_RANGE (reason `compacted`) if an engine
   * could not keep the snapshot until the end.
   */
  range(prefix: string): AsyncIterable<Page>

  status(): Promise<StoreStatus>

  /** Removes a coordinator's registration. Only a shared store has this method. */
  forgetCoordinator?(address: string): Promise<void>

  /** Finishes what was committed before, then lets go of everything. Closing again is allowed. */
  close(): Promise<void>
}

// Printable ASCII without the space: byte order, code unit order and length in bytes agree, in
// every engine and on the wire.
const KEY = /^[!-~]+$/
const PREFIX = /^[!-~]*$/

/** Refuses a key no engine could keep: INVALID_ARGUMENT. */
export function checkKey(key: string): void {
  if (key.length > MAX_KEY_BYTES) {
    refuseInvalid(`key has ${key.length} bytes, at most ${MAX_KEY_BYTES}`)
  }

  if (!KEY.test(key)) {
    refuseInvalid(`key ${JSON.stringify(key)} is not printable ASCII without spaces`)
  }
}

/** Refuses a prefix that no key could have: INVALID_ARGUMENT. */
export function checkPrefix(prefix: string): void {
  if (!PREFIX.test(prefix)) refuseInvalid(`prefix ${JSON.stringify(prefix)} is not printable ASCII`)
}

/** The transaction's size as the limit counts it. Raises INVALID_ARGUMENT past any limit. */
export function checkTransaction(transaction: Transaction): number {
  const { guards, operations } = transaction
  const items = guards.length + operations.length
  if (items > MAX_TRANSACTION_ITEMS) {
    refuseInvalid(
      `transaction has ${items} guards and operations, at most ${MAX_TRANSACTION_ITEMS}`,
    )
  }

  let sizeBytes = items * ITEM_OVERHEAD_BYTES
  for (const guard of guards) {
    checkKey(guard.key)

    if (!Number.isSafeInteger(guard.modRevision) || guard.modRevision < 0) {
      refuseInvalid(`guard of ${guard.key} demands revision ${guard.modRevision}`)
    }

    sizeBytes += guard.key.length
  }

  const written = new Set<string>()
  for (const operation of operations) {
    checkKey(operation.key)
    if (written.has(operation.key)) refuseInvalid(`transaction writes ${operation.key} twice`)

    written.add(operation.key)
    sizeBytes += operation.key.length
    if (operation.type === 'delete') continue

    if (!operation.value.isWellFormed()) {
      refuseInvalid(`value of ${operation.key} is not Unicode text`)
    }

    sizeBytes += Buffer.byteLength(operation.value)
  }

  if (sizeBytes > MAX_TRANSACTION_BYTES) {
    refuseInvalid(`transaction has ${sizeBytes} bytes, at most ${MAX_TRANSACTION_BYTES}`)
  }

  return sizeBytes
}

/** A whole snapshot in memory: for loading the state, for tests. See `Store.range`. */
export async function readAll(store: Store, prefix: string): Promise<Page> {
  const records: KeyValue[] = []
  let revision = 0
  for await (const page of store.range(prefix)) {
    revision = page.revision
    for (const record of page.records) records.push(record)
  }

  return { revision, records }
}
