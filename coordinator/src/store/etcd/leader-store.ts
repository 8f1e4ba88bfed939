/** Gives a coordinator the shared etcd store for as long as it is the leader. */

import { KeelsonError } from '@keelson/shared/errors'
import type { StoreMember } from '@keelson/shared/model'
import type { Timer } from '@keelson/shared/runtime'
import { checkRestored } from '../backup.ts'
import type { Store, StoreStatus } from '../store.ts'
import { type EtcdClient, withLocalReads } from './client.ts'
import { listCoordinators, registerCoordinator } from './coordinators.ts'
import { campaign, type ElectionOptions, type Leadership } from './election.ts'
import { type EtcdStore, openEtcdStore } from './etcd.ts'
import { createLeaseLength } from './lease-length.ts'
import { listRegistered, unregister } from './registry.ts'
import { type RecordCopier, type StandbyCopy, startStandbyCopy } from './standby-copy.ts'

/** A store that its owner may lose. */
export interface OwnedStore<T = unknown> {
  readonly store: Store
  /** All that it has, if that was at hand. */
  readonly copy: T | undefined
  /** Aborts once another coordinator may own the store. */
  readonly lost: AbortSignal
  /** Whether ownership is still guaranteed to be exclusive. */
  isHeld(): boolean
}

/** How a coordinator stands for election, and takes over. */
export type LeadingOptions<T = unknown> = ElectionOptions & {
  /** Keeps a copy while another one leads; without it there is none. */
  readonly copier?: RecordCopier<T>
  readonly version: string
  /** The newest schema version that it can read and write; the first by default. */
  readonly recordForm?: number
  /** Raises if this coordinator must not lead a store with such records. */
  readonly checkRecords?: (get: Store['get']) => Promise<void>
  /** Called periodically for unhealthy etcd members. */
  readonly onUnwell?: (member: StoreMember) => void
  /** Called on the leader after each periodic compaction. */
  readonly onCompacted?: () => void
  /** Whether a store is opened, too, in which a restore was interrupted: to restore it again. */
  readonly restores?: boolean
}

/** Etcd keeps every change until it is compacted; history stays available for this long. */
const HISTORY_MS = 300_000

/** A store that several coordinators share, as one of them has it. */
export interface SharedStore<T = unknown> {
  /**
   * Waits until this coordinator leads, and takes the store over. Others see that it is there.
   * Closing the store lets others lead.
   */
  lead(signal: AbortSignal): Promise<OwnedStore<T>>
  /** All records as they were last heard of, while this coordinator does not lead. */
  recall(): T | undefined
  /** The store's status, as reported by the reachable members. */
  status(): Promise<StoreStatus>
}

/** Takes part in leading a store; nothing happens before `lead`. */
export function createSharedStore<T>(
  client: EtcdClient,
  options: LeadingOptions<T>,
): SharedStore<T> {
  const { clock, copier, name: address, recordForm = 1, version } = options
  const leaseLength = createLeaseLength(clock, options.leaseMs)
  let replica: StandbyCopy<T> | undefined

  const keepCopy = () => {
    replica ??= copier && startStandbyCopy(client, copier, options)
  }

  async function takeOver(
    { isHeld, lost }: Leadership,
    leave: () => Promise<void>,
  ): Promise<OwnedStore<T>> {
    const store = await openEtcdStore(client, { ...options, takeOver: true })
    const copy = await replica?.take(store.revision)
    if (!options.restores) await checkRestored(store)

    const history = keepShort(store, options)
    const { close, status } = store
    store.status = () => statusOf(status, client)
    store.forgetCoordinator = (address) => unregister(client, address)

    store.close = async () => {
      history.cancel()
      await close()
      await leave()
    }

    return { store, copy, lost, isHeld }
  }

  const shared: SharedStore<T> = {
    recall: () => replica?.read(),
    async status() {
      const store = await openEtcdStore(withLocalReads(client), options)
      try {
        return await statusOf(store.status, withLocalReads(client))
      } finally {
        await store.close()
      }
    },
    async lead(signal) {
      const gone = new AbortController()
      let owned: OwnedStore<T> | undefined
      let leadership: Leadership | undefined
      const revision = () => owned?.store.revision ?? replica?.revision ?? 0
      registerCoordinator(
        client,
        clock,
        () => ({ address, version, revision: revision(), recordForm }),
        gone.signal,
      )

      const leave = async () => {
        gone.abort()
        await leadership?.resign()
      }

      const waiting: ElectionOptions = {
        ...options,
        checkEligible: () => checkStore(client, options),
        onWaiting(leader) {
          keepCopy()
          options.onWaiting?.(leader)
        },
        onError(error) {
          keepCopy()
          options.onError?.(error)
        },
      }

      try {
        leadership = await campaign(client, waiting, signal, leaseLength)
        owned = await takeOver(leadership, leave)
        return owned
      } catch (error) {
        await leave()

        if (!leadership?.lost.aborted) {
          throw KeelsonError.from(error, 'UNAVAILABLE', 'cannot take over the store as leader')
        }
      } finally {
        replica?.close()
        replica = undefined
      }

      // The lease expired during the takeover.
      return shared.lead(signal)
    },
  }

  return shared
}

async function statusOf(status: Store['status'], client: EtcdClient): Promise<StoreStatus> {
  const [known, coordinators, registered] = await Promise.all([
    status(),
    listCoordinators(client),
    listRegistered(client),
  ])

  return { ...known, coordinators, registered }
}

async function checkStore(client: EtcdClient, options: LeadingOptions): Promise<void> {
  const store = await openEtcdStore(client, options)
  try {
    await options.checkRecords?.(store.get)
  } finally {
    await store.close()
  }
}

/** Lets go of old changes, and looks at the members, now and then. What fails has to wait. */
function keepShort(store: EtcdStore, { clock, onCompacted, onUnwell }: LeadingOptions): Timer {
  let timer: Timer

  const tell = async () => {
    const { members = [] } = await store.status()
    for (const member of members) {
      if (member.problem !== '') onUnwell?.(member)
    }
  }

  const wait = (revision: number) => {
    timer = clock.after(HISTORY_MS, () => {
      store.compact(revision).then(onCompacted, () => undefined)
      tell().catch(() => undefined)
      wait(store.revision)
    })
  }

  wait(store.revision)
  return { cancel: () => timer.cancel() }
}
