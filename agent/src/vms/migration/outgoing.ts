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
  /** The state of the VM's migration, if that has this ID or is still in progress. */
  stateOf(uid: string, id: string): OutgoingMigrationState | undefined
  /** Whether the VM's memory is being transferred. `onNews` is called with the outcome. */
  isTransferring(uid: string): boolean
  /**
   * Cancels any migration except the one with this ID. A VM that has already left returns only if
   * the target node releases it.
   */
  cancelOthers(uid: string, id: string): void
  /** Stops retrying the handover. Call it when no other node can have the VM. */
  release(uid: string): void
  stop(): Promise<void>
}

interface Migration {
  readonly id: string
  /** Aborted when the migration is cancelled. */
  readonly cancel: AbortController
  /** Aborted when no other node can have the VM. */
  readonly released: AbortController
  readonly peer: PeerEndpoint
  outgoing: OutgoingMigrationState
  relayReason?: string
  done: Promise<void>
}

/** Concurrent transfers share one network link, so more of them only make each slower. */
const MAX_CONCURRENT_TRANSFERS = 2
/** Time allowed for the target node to prepare volumes, bridges and capacity. */
const PREPARE_TIMEOUT_MS = 600_000
/** How long the target node may be unreachable when only the handover remains. */
const HANDOVER_TIMEOUT_MS = 120_000
const RETRY = { initialMs: 50, maximumMs: 2_000 }

/**
 * Creates the source side of live migration. Each migration runs in the background: the target node
 * prepares, the memory is transferred, and the target is then told to take the VM over.
 */
export function createOutgoingMigrations(options: OutgoingMigrationOptions): OutgoingMigrations {
  const { clock, libvirt, records, onNews: reconcileVm, proof: loadCredentials, rng } = options
  const migrations = new Map<string, Migration>()
  const queue = createKeyedQueue(MAX_CONCURRENT_TRANSFERS)
  const transferring = new Set<string>()
  const shutdown = new AbortController()

  /** Stores a migration's state and, unless a newer one has replaced it, reconciles the VM. */
  function reportState(uid: string, migration: Migration, outgoing: OutgoingMigrationState): void {
    migration.outgoing = { ...outgoing, relayReason: migration.relayReason }
    if (migrations.get(uid) === migration) reconcileVm(uid)
  }

  /**
   * Sends a request to the target node: to prepare for the VM ("expect"), to resume it ("take"), or
   * to confirm that it has resumed it ("taken"). Retries with backoff, and reports each error in
   * the VM's status, until `isFinal` says to give up.
   */
  async function callTarget(
    uid: string,
    migration: Migration,
    action: 'expect' | 'take' | 'taken',
    signal: AbortSignal,
    isFinal: (error: KeelsonError, elapsedMs: number) => boolean,
  ): Promise<unknown> {
    const { peer } = migration
    const startedAt = clock.now()
    for (let failures = 1; ; failures++) {
      try {
        const callOptions = { proof: await loadCredentials(), clock, signal }
        return await options.sockets.callPeer(peer, `/machines/${uid}/${action}`, callOptions)
      } catch (error) {
        signal.throwIfAborted()
        const failure = KeelsonError.from(error)
        if (isFinal(failure, clock.now() - startedAt)) throw failure

        // "take" and "taken" follow the transfer, when no node is known to run the guest. The word
        // "paused" in the status message makes the VM count as not Ready.
        const state = action === 'expect' ? 'waits' : `paused unless ${peer.node} has taken over`
        reportState(uid, migration, { is: 'UnderWay', message: `${state}: ${failure.message}` })
        await sleep(clock, backoffMs(failures, RETRY, rng), signal)
      }
    }
  }

  /** Inspects the domain, and retries while libvirt is unavailable. */
  async function inspectDomain(uid: string): Promise<ObservedDomain | undefined> {
    for (let failures = 1; ; failures++) {
      try {
        return await libvirt.inspect(uid, shutdown.signal)
      } catch (error) {
        if (shutdown.signal.aborted || !isCode(error, 'UNAVAILABLE')) throw error

        await sleep(clock, backoffMs(failures, RETRY, rng), shutdown.signal)
      }
    }
  }

  /**
   * Sends the VM's memory to the target node, and reports the progress in its status. Unless
   * `isLive`, the guest is paused throughout.
   */
  async function transferMemory(uid: string, migration: Migration, isLive: boolean): Promise<void> {
    const { peer, cancel } = migration

    const onProgress = (doneBytes: number, totalBytes: number): void => {
      const percent = Math.floor((100 * doneBytes) / Math.max(1, totalBytes))
      const message = `${percent} % of ${formatSize(totalBytes)} are on ${peer.node}`
      reportState(uid, migration, { is: 'UnderWay', message })
    }

    // Called if a direct QEMU-to-QEMU connection fails, before the memory is relayed through the
    // agents instead. The report publishes the reason; there is no progress to show yet.
    const onRelay = (reason: string): void => {
      migration.relayReason = reason
      reportState(uid, migration, { is: 'UnderWay', message: `migrating to ${peer.node}` })
    }

    const transfer = { uid, peer, isLive, cancel, signal: shutdown.signal, onProgress, onRelay }
    transferring.add(uid)
    await transferGuest(transfer, options).finally(() => transferring.delete(uid))
  }

  const hasLeft = async (uid: string) =>
    hasMigratedAway(await inspectDomain(uid), await records.read(uid))

  /** Transfers the VM unless it has already left this node, then hands it over to the target. */
  async function runMigration(uid: string, migration: Migration): Promise<void> {
    const { peer, cancel } = migration
    const observed = await inspectDomain(uid)
    if (!hasMigratedAway(observed, await records.read(uid))) {
      // Only a running VM is migrated. The planner decides what happens to any other.
      if (observed?.power.is !== 'Running') return forget(uid)

      // Have the target prepare its volumes and switch ports.
      const hasTimedOut = (_: KeelsonError, elapsedMs: number) => elapsedMs > PREPARE_TIMEOUT_MS
      const readiness = await callTarget(uid, migration, 'expect', cancel.signal, hasTimedOut)
      checkSizes(observed, readiness as TargetReadiness)

      // Record the target before the transfer, so that a restarted agent can finish the handover.
      const record = await records.read(uid)
      await records.write(uid, { ...record, leaving: peer, links: observed.links })
      reportState(uid, migration, {
        is: 'UnderWay',
        message: `queued for migration to ${peer.node}`,
      })

      // Without KVM, QEMU before 9.0 misses some memory writes during a live migration, which would
      // corrupt the guest. An emulated guest is therefore paused, unless its QEMU is trusted.
      const isLive = !observed.isEmulated || options.isEmulatorSound
      const transferError = await queue
        .run(uid, () => transferMemory(uid, migration, isLive))
        .then(
          () => undefined,
          (error) => error,
        )
      // Despite an error, libvirt may have completed the migration, with only its reply lost.
      if (transferError !== undefined && !(await hasLeft(uid))) {
        throw cancel.signal.reason ?? transferError
      }
    }

    // The VM has left this node. Only the handover remains, in which the target resumes it.
    const shouldGiveUp = ({ code }: KeelsonError, elapsedMs: number) =>
      code === 'NOT_FOUND' || elapsedMs > HANDOVER_TIMEOUT_MS

    const signal = AbortSignal.any([shutdown.signal, migration.released.signal])
    try {
      // If a volume is not replicating to the target, the last writes may exist only here. The VM
      // must then not resume there, so only ask whether it already has ("taken").
      const isDisconnected = (await options.findApart(uid, peer.node)) !== undefined
      await callTarget(uid, migration, isDisconnected ? 'taken' : 'take', signal, shouldGiveUp)
    } catch (cause) {
      // The VM is reported as lost. That is safe even if the target did resume it, because the
      // coordinator lets no other node start it meanwhile.
      throw new KeelsonError('NOT_FOUND', `the VM is not on ${peer.node}`, { cause })
    }

    reportState(uid, migration, { is: 'Arrived', message: `migrated to ${peer.node}` })
  }

  /** Drops the migration, and triggers a new inspection of the VM. */
  function forget(uid: string): void {
    migrations.delete(uid)
    reconcileVm(uid)
  }

  /** Cancels the VM's outgoing migration, unless it is the migration with this ID. */
  function cancelOthers(uid: string, id: string): void {
    const migration = migrations.get(uid)
    if (migration?.id !== id) {
      migration?.cancel.abort(new KeelsonError('CANCELLED', 'migration cancelled'))
    }
  }

  return {
    begin(uid, peer, id) {
      if (migrations.get(uid)?.outgoing.is === 'UnderWay') return

      const message = `migrating to ${peer.node}`
      const migration: Migration = {
        id,
        peer,
        cancel: new AbortController(),
        released: new AbortController(),
        outgoing: { is: 'UnderWay', message },
        done: Promise.resolve(),
      }

      migrations.set(uid, migration)
      migration.done = runMigration(uid, migration).catch((error) => {
        // `runMigration` throws this if the VM has left but the handover has failed.
        if (isCode(error, 'NOT_FOUND')) {
          return reportState(uid, migration, { is: 'Lost', message: '' })
        }

        const why = `migration to ${peer.node} failed: ${errorChain(error)}`
        reportState(uid, migration, { is: 'GivenUp', message: why })
      })
    },
    stateOf(uid, id) {
      const migration = migrations.get(uid)
      if (!migration) return undefined

      // A migration with another ID matters only while it is still running.
      const isRelevant = migration.id === id || migration.outgoing.is === 'UnderWay'
      return isRelevant ? migration.outgoing : undefined
    },
    isTransferring: (uid) => transferring.has(uid),
    cancelOthers,
    release: (uid) =>
      migrations.get(uid)?.released.abort(new KeelsonError('CANCELLED', 'released')),
    async stop() {
      for (const { cancel } of migrations.values()) cancel.abort()
      shutdown.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      await Promise.all([...migrations.values()].map(({ done }) => done))
    },
  }
}

/**
 * Throws if a volume is smaller on the target. QEMU would not notice, and the guest would write
 * past the end of the device.
 */
function checkSizes(
  { disks }: ObservedDomain,
  { sizesBytes: targetBytesByVolume }: TargetReadiness,
): void {
  for (const { device, sizeBytes: sourceBytes = 0 } of disks) {
    const volume = basename(device)

    // A disk passes the check if either node has not reported its size.
    const targetBytes = targetBytesByVolume[volume] ?? sourceBytes
    if (targetBytes >= sourceBytes) continue

    const sizes = `${targetBytes} bytes on the target node but ${sourceBytes} on the source`
    throw new KeelsonError('FAILED_PRECONDITION', `volume ${volume} has ${sizes}`)
  }
}
