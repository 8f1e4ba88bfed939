/** Sends one guest's memory to the target: directly if possible, otherwise through the agents. */
import { join } from 'node:path'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import { sleep } from '@keelson/shared/runtime'
import type { CallOptions, PeerEndpoint } from '../../connection/peers/index.ts'
import type { Libvirt } from '../libvirt/index.ts'
import type { VmRecordStore } from '../records.ts'
import type { VmSystem } from '../system.ts'
import type { DirectOptions, DirectRoute } from './direct-source.ts'
import type { MigrationSockets } from './sockets.ts'

/** The dependencies that all transfers of a node share. */
export interface TransferOptions extends DirectOptions {
  readonly libvirt: Libvirt
  readonly records: VmRecordStore
  readonly log: Pick<Logger, 'warn'>
  /** Where sockets are created. */
  readonly directory: string
  readonly system: VmSystem
  readonly sockets: MigrationSockets
  /** Describes a volume of the VM whose writes do not reach a primary on `node`, if any. */
  readonly findApart: (uid: string, node: string) => Promise<string | undefined>
}

/** One guest's transfer. */
export interface Transfer {
  readonly uid: string
  readonly peer: PeerEndpoint
  /** If false, the guest is paused throughout the transfer. */
  readonly isLive: boolean
  /** Cancels the migration. The transfer aborts it too, if a volume disconnects. */
  readonly cancel: AbortController
  /** Aborted when the agent stops. */
  readonly signal: AbortSignal
  readonly onProgress: (doneBytes: number, totalBytes: number) => void
  readonly onRelay: (reason: string) => void
}

const PROGRESS_MS = 1_000
/** Polling for the exit of the source's QEMU. */
const EXIT_POLL = { intervalMs: 4, timeoutMs: 1_000 }

/**
 * Migrates a VM's memory to the target node. Tries a direct QEMU-to-QEMU connection first. If that
 * fails before any memory was sent, relays the memory through both agents instead. If this throws,
 * the guest may be on either node.
 */
export async function transferGuest(transfer: Transfer, options: TransferOptions): Promise<void> {
  const { cancel, peer, signal, uid } = transfer
  const { clock, libvirt, log, records, sockets, system } = options
  const callOptions = async (): Promise<CallOptions> => ({
    proof: await options.proof(),
    clock,
    signal,
  })

  // Set once libvirt reports that memory is being sent.
  let hasProgress = false

  /**
   * Throws unless all of the VM's volumes replicate to the target node and are Primary there.
   * Otherwise the guest could resume on the target without its latest writes.
   */
  async function checkVolumes(): Promise<void> {
    const reason = await options.findApart(uid, peer.node)
    if (reason !== undefined) throw new KeelsonError('FAILED_PRECONDITION', reason)
  }

  const cancelIfDisconnected = (): Promise<void> =>
    checkVolumes().catch((error) => cancel.abort(error))

  /**
   * Runs one `virsh migrate`. libvirt reaches the target's libvirt through a local proxy socket.
   * The memory takes the direct `route` if there is one, and is otherwise tunnelled through the
   * proxy.
   */
  async function migrate(route?: DirectRoute): Promise<void> {
    const proxyPath = join(options.directory, `${uid}.way`)
    const { pid: qemuPid } = await records.read(uid)

    // The target may resume the guest (the handover) only after the local QEMU has exited. A stale
    // PID would look like that exit.
    const isPidCurrent = qemuPid !== undefined && (await system.isProcess(uid, qemuPid))

    // To shorten the downtime, the handover starts as soon as the target reports that it has the
    // VM. An error is harmless: the caller repeats the handover when `virsh migrate` has returned.
    let handover: Promise<void> | undefined

    const startEarlyHandover = (): void => {
      if (isPidCurrent) handover ??= handOverAfterExit(qemuPid).catch(() => undefined)
    }

    const proxy = await sockets.openMigrationProxy(
      proxyPath,
      async () => sockets.openPeerStream(peer, `/machines/${uid}/rpc`, await callOptions()),
      startEarlyHandover,
    )

    const connectionClosed = new AbortController()
    const attemptEnded = new AbortController()
    proxy.on('connection', (socket) => socket.once('close', () => connectionClosed.abort()))
    monitor(route, connectionClosed.signal, attemptEnded.signal).catch(() => undefined)

    // A cancellation goes through libvirt, because only libvirt can abort the migration in a way
    // that keeps the guest running on this node.
    const abort = (): void => void libvirt.abortMigration(uid).catch(() => undefined)
    cancel.signal.addEventListener('abort', abort)

    try {
      await cancelIfDisconnected()
      cancel.signal.throwIfAborted()
      await libvirt.migrate(
        uid,
        proxyPath,
        route?.flags ?? ['--tunnelled'],
        transfer.isLive,
        signal,
      )
    } finally {
      cancel.signal.removeEventListener('abort', abort)
      attemptEnded.abort()
      proxy.close()
      await handover
    }
  }

  /**
   * Polls a running migration: reports its progress, and cancels it if a volume stops replicating.
   * Ends by throwing when `attemptEnded` aborts. `connectionClosed` aborts when libvirt's
   * connection to the target has ended.
   */
  async function monitor(
    route: DirectRoute | undefined,
    connectionClosed: AbortSignal,
    attemptEnded: AbortSignal,
  ): Promise<never> {
    for (;;) {
      // After a cancellation or a lost connection, libvirt gets one interval to end the migration.
      // Then QEMU's direct connections are reset, so that it does not wait for a TCP timeout.
      const shouldEnd = connectionClosed.aborted || cancel.signal.aborted
      await sleep(clock, PROGRESS_MS, attemptEnded)

      if (shouldEnd) {
        await route?.disconnect().catch((err) => log.warn({ err, uid }, 'cannot disconnect QEMU'))
      }

      await cancelIfDisconnected()

      const job = await libvirt.migrationProgress(uid, attemptEnded).catch(() => undefined)
      if (!job || attemptEnded.aborted) continue

      hasProgress = true
      transfer.onProgress(job.doneBytes, job.totalBytes)

      // Memory is flowing, so QEMU has connected and no longer needs the certificate files.
      await route?.release()
    }
  }

  /**
   * Tells the target to resume the guest as soon as the local QEMU process has exited, which is
   * about 200 ms before libvirt notices the exit.
   */
  async function handOverAfterExit(pid: number): Promise<void> {
    // `callPeer` connects, runs the callback, and sends the request only if that succeeds. So the
    // VM never runs on both nodes.
    await sockets.callPeer(peer, `/machines/${uid}/take`, await callOptions(), async () => {
      for (let waitedMs = 0; await system.isProcess(uid, pid); waitedMs += EXIT_POLL.intervalMs) {
        if (waitedMs >= EXIT_POLL.timeoutMs) {
          throw new KeelsonError('ABORTED', "the VM's QEMU process is still running")
        }

        await sleep(clock, EXIT_POLL.intervalMs, signal)
      }

      // Record that the VM has left, because libvirt may not report that yet.
      const recordWritten = records.write(uid, { ...(await records.read(uid)), hasLeft: true })
      await Promise.all([checkVolumes(), recordWritten])
    })
  }

  /**
   * Has the target discard a failed attempt and prepare again, and returns true. Returns false
   * instead if the guest no longer runs here, because the target may then have its only copy.
   */
  async function prepareRetry(): Promise<boolean> {
    const [observed, record] = await Promise.all([libvirt.inspect(uid, signal), records.read(uid)])
    if (observed?.power.is !== 'Running' || record.hasLeft) return false

    await sockets.callPeer(peer, `/machines/${uid}/expect`, await callOptions())
    return true
  }

  // Try the direct route first. The catch block falls back to the relay.
  let route: DirectRoute | undefined
  try {
    route = await sockets.openDirectRoute(uid, peer, options, cancel.signal)
    await migrate(route).finally(route.release)
  } catch (error) {
    // If memory was flowing, the route works and the relay would do no better.
    if (cancel.signal.aborted || hasProgress) throw error

    // If a direct attempt was started, the target must discard it before the relayed attempt. If
    // that is unsafe or fails, the direct attempt's error stands.
    if (route && !(await prepareRetry().catch(() => false))) throw error

    log.warn({ err: error, uid }, 'relaying a live migration through the agents')
    transfer.onRelay(errorChain(error))
    await migrate()
  }
}
