/**
 * Runs the source side of live migrations. libvirt's calls pass through both agents, and so does
 * guest memory if QEMU cannot send it directly. The target resumes the guest only after this node
 * confirms that its own instance is gone; otherwise a lost response could leave two running.
 */

import { basename } from 'node:path'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { backoffMs, createKeyedQueue, sleep } from '@keelson/shared/runtime'
import type { PeerEndpoint } from '../../connection/peers/index.ts'
import type { ObservedDomain } from '../libvirt/index.ts'
import type { OutgoingMigrationState, TargetReadiness } from '../migration-state.ts'
import { hasMigratedAway } from './plan.ts'
import { type TransferOptions, transferGuest } from './transfer.ts'

export interface OutgoingMigrationOptions extends TransferOptions {
  /** Whether this node's emulator tracks every guest write during a migration. */
  readonly isEmulatorSound: boolean
  /** Called when a VM's migration progresses or is rolled back. */
  readonly onNews: (uid: string) => void
}

/** All migrations from this node. */
export interface OutgoingMigrations {
  /** Starts migrating a VM to another node, or reports that it has left. Returns immediately. */
  begin(uid: string, peer: PeerEndpoint, id: string): void
  /** How the move with that id goes, or another one that has not ended; undefined for none. */
  journeyOf(uid: string, id: string): OutgoingMigrationState | undefined
  /** Whether it is copied at this moment; the end of that is news. */
  isCopied(uid: string): boolean
  /**
   * Cancels any migration except the one with this ID. A VM that has already left returns only if
   * the target node releases it.
   */
  callBack(uid: string, id: string): void
  /** No other node has the VM, so no handover is needed. */
  release(uid: string): void
  stop(): Promise<void>
}

interface Departure {
  readonly id: string
  /** Aborted when it is to stay. */
  readonly recall: AbortController
  /** Aborted when no other node can have the VM. */
  readonly free: AbortController
  readonly peer: PeerEndpoint
  outgoing: OutgoingMigrationState
  relayReason?: string
  done: Promise<void>
}

/** Guests that are copied at the same time: more share one link, and each takes longer. */
const AT_ONCE = 2
/** Time allowed for the target node to prepare volumes, bridges and capacity. */
const READY_MS = 600_000
/** How long the target node may be unreachable when only the handover remains. */
const WORD_MS = 120_000
const RETRY = { initialMs: 50, maximumMs: 2_000 }

/** Creates the source side of a node. */
export function createOutgoingMigrations(options: OutgoingMigrationOptions): OutgoingMigrations {
  const { clock, libvirt, records, onNews, proof, rng } = options
  const departures = new Map<string, Departure>()
  const queue = createKeyedQueue(AT_ONCE)
  const copied = new Set<string>()
  const end = new AbortController()

  function tell(uid: string, departure: Departure, outgoing: OutgoingMigrationState): void {
    departure.outgoing = { ...outgoing, relayReason: departure.relayReason }
    if (departures.get(uid) === departure) onNews(uid)
  }

  /** Retries until the target node accepts. `isOver` decides whether a refusal is final. */
  async function persuade(
    uid: string,
    departure: Departure,
    word: 'expect' | 'take' | 'taken',
    signal: AbortSignal,
    isOver: (error: KeelsonError, sinceMs: number) => boolean,
  ): Promise<unknown> {
    const { peer } = departure
    const begin = clock.now()
    for (let failures = 1; ; failures++) {
      try {
        const call = { proof: await proof(), clock, signal }
        return await options.sockets.callPeer(peer, `/machines/${uid}/${word}`, call)
      } catch (error) {
        signal.throwIfAborted()
        const refusal = KeelsonError.from(error)
        if (isOver(refusal, clock.now() - begin)) throw refusal

        // Once the guest has left, nobody is known to run it. "paused" makes the VM not Ready.
        const state = word === 'expect' ? 'waits' : `paused unless ${peer.node} has taken over`
        tell(uid, departure, { is: 'UnderWay', message: `${state}: ${refusal.message}` })
        await sleep(clock, backoffMs(failures, RETRY, rng), signal)
      }
    }
  }

  /** What libvirt has of it, as soon as it answers. */
  async function look(uid: string): Promise<ObservedDomain | undefined> {
    for (let failures = 1; ; failures++) {
      try {
        return await libvirt.look(uid, end.signal)
      } catch (error) {
        if (end.signal.aborted || !isCode(error, 'UNAVAILABLE')) throw error

        await sleep(clock, backoffMs(failures, RETRY, rng), end.signal)
      }
    }
  }

  async function copy(uid: string, departure: Departure, isLive: boolean): Promise<void> {
    const { peer, recall: cancel } = departure

    const onProgress = (doneBytes: number, totalBytes: number): void => {
      const percent = Math.floor((100 * doneBytes) / Math.max(1, totalBytes))
      const message = `${percent} % of ${formatSize(totalBytes)} are on ${peer.node}`
      tell(uid, departure, { is: 'UnderWay', message })
    }

    const onRelay = (reason: string): void => {
      departure.relayReason = reason
      tell(uid, departure, { is: 'UnderWay', message: `migrating to ${peer.node}` })
    }

    const transfer = { uid, peer, isLive, cancel, signal: end.signal, onProgress, onRelay }
    copied.add(uid)
    await transferGuest(transfer, options).finally(() => copied.delete(uid))
  }

  const hasLeft = async (uid: string) => hasMigratedAway(await look(uid), await records.read(uid))

  async function travel(uid: string, departure: Departure): Promise<void> {
    const { peer, recall } = departure
    const observed = await look(uid)
    if (!hasMigratedAway(observed, await records.read(uid))) {
      if (observed?.power.is !== 'Running') return forget(uid)

      const isOver = (_: KeelsonError, sinceMs: number) => sinceMs > READY_MS
      const readiness = await persuade(uid, departure, 'expect', recall.signal, isOver)
      checkSizes(observed, readiness as TargetReadiness)

      const record = await records.read(uid)
      await records.write(uid, { ...record, leaving: peer, links: observed.links })
      tell(uid, departure, { is: 'UnderWay', message: `queued for migration to ${peer.node}` })

      // Without KVM, QEMU before 9.0 misses some writes: the guest would arrive with broken memory.
      const isLive = !observed.isEmulated || options.isEmulatorSound
      const failure = await queue
        .run(uid, () => copy(uid, departure, isLive))
        .then(
          () => undefined,
          (error) => error,
        )
      // libvirt may also have ended its part, and not have been heard.
      if (failure !== undefined && !(await hasLeft(uid))) throw recall.signal.reason ?? failure
    }

    const isOver = ({ code }: KeelsonError, sinceMs: number) =>
      code === 'NOT_FOUND' || sinceMs > WORD_MS

    const signal = AbortSignal.any([end.signal, departure.free.signal])
    try {
      // Its last writes may be here alone: then it does not go on there, unless it has already.
      const isApart = (await options.findApart(uid, peer.node)) !== undefined
      await persuade(uid, departure, isApart ? 'taken' : 'take', signal, isOver)
    } catch (cause) {
      // If the VM is running there anyway, the coordinator lets no other node start it.
      throw new KeelsonError('NOT_FOUND', `the VM is not on ${peer.node}`, { cause })
    }

    tell(uid, departure, { is: 'Arrived', message: `migrated to ${peer.node}` })
  }

  /** The VM is then inspected again. */
  function forget(uid: string): void {
    departures.delete(uid)
    onNews(uid)
  }

  function callBack(uid: string, id: string): void {
    const departure = departures.get(uid)
    if (departure?.id !== id) {
      departure?.recall.abort(new KeelsonError('CANCELLED', 'migration cancelled'))
    }
  }

  return {
    begin(uid, peer, id) {
      if (departures.get(uid)?.outgoing.is === 'UnderWay') return

      const message = `migrating to ${peer.node}`
      const departure: Departure = {
        id,
        peer,
        recall: new AbortController(),
        free: new AbortController(),
        outgoing: { is: 'UnderWay', message },
        done: Promise.resolve(),
      }

      departures.set(uid, departure)
      departure.done = travel(uid, departure).catch((error) => {
        if (isCode(error, 'NOT_FOUND')) return tell(uid, departure, { is: 'Lost', message: '' })

        const why = `migration to ${peer.node} failed: ${errorChain(error)}`
        tell(uid, departure, { is: 'GivenUp', message: why })
      })
    },
    journeyOf(uid, id) {
      const departure = departures.get(uid)
      return departure?.id === id || departure?.outgoing.is === 'UnderWay'
        ? departure.outgoing
        : undefined
    },
    isCopied: (uid) => copied.has(uid),
    callBack,
    release: (uid) => departures.get(uid)?.free.abort(new KeelsonError('CANCELLED', 'released')),
    async stop() {
      for (const { recall } of departures.values()) recall.abort()
      end.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      await Promise.all([...departures.values()].map(({ done }) => done))
    },
  }
}

/** QEMU would not notice, and the guest would write past the end of its disk. */
function checkSizes({ disks }: ObservedDomain, { sizesBytes = {} }: TargetReadiness): void {
  for (const { device, sizeBytes = 0 } of disks) {
    const volume = basename(device)
    const thereBytes = sizesBytes[volume] ?? sizeBytes
    if (thereBytes >= sizeBytes) continue

    const sizes = `${thereBytes} bytes on the target node but ${sizeBytes} on the source`
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume} has ${sizes}`)
  }
}
