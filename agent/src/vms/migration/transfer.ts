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
  /** A volume of the VM whose writes do not currently reach a primary on `node`, if any. */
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

/** If this throws, the guest may be on either node. */
export async function transferGuest(transfer: Transfer, options: TransferOptions): Promise<void> {
  const { cancel, peer, signal, uid } = transfer
  const { clock, libvirt, log, records, sockets, system } = options
  const callOptions = async (): Promise<CallOptions> => ({
    proof: await options.proof(),
    clock,
    signal,
  })

  let hasProgress = false

  /** Throws unless all volumes replicate to the target, where the guest must find its writes. */
  async function checkVolumes(): Promise<void> {
    const volume = await options.findApart(uid, peer.node)
    if (volume !== undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `volume ${volume} is not connected to ${peer.node}, or not primary there`,
      )
    }
  }

  const cancelIfDisconnected = (): Promise<void> =>
    checkVolumes().catch((error) => cancel.abort(error))

  async function migrate(route?: DirectRoute): Promise<void> {
    const path = join(options.directory, `${uid}.way`)
    const { pid } = await records.read(uid)
    const isPidCurrent = pid !== undefined && (await system.isProcess(uid, pid))

    let handover: Promise<void> | undefined
    const proxy = await sockets.openMigrationProxy(
      path,
      async () => sockets.openPeerStream(peer, `/machines/${uid}/rpc`, await callOptions()),
      () => {
        // An error is harmless: the caller repeats the handover when libvirt has answered.
        if (isPidCurrent) handover ??= handOver(pid).catch(() => undefined)
      },
    )

    const closed = new AbortController()
    const done = new AbortController()
    proxy.on('connection', (socket) => socket.once('close', () => closed.abort()))
    monitor(route, closed.signal, done.signal).catch(() => undefined)

    // Only libvirt can end the migration so that the guest continues here.
    const abort = (): void => void libvirt.abortMigration(uid).catch(() => undefined)
    cancel.signal.addEventListener('abort', abort)

    try {
      await cancelIfDisconnected()
      cancel.signal.throwIfAborted()
      await libvirt.migrate(uid, path, route?.flags ?? ['--tunnelled'], transfer.isLive, signal)
    } finally {
      cancel.signal.removeEventListener('abort', abort)
      done.abort()
      proxy.close()
      await handover
    }
  }

  /** Runs until `done`. `closed` is aborted when libvirt's connection to the target has ended. */
  async function monitor(
    route: DirectRoute | undefined,
    closed: AbortSignal,
    done: AbortSignal,
  ): Promise<never> {
    for (;;) {
      // libvirt gets one interval to end the migration by itself.
      const shouldEnd = closed.aborted || cancel.signal.aborted
      await sleep(clock, PROGRESS_MS, done)

      if (shouldEnd) {
        await route?.disconnect().catch((err) => log.warn({ err, uid }, 'cannot disconnect QEMU'))
      }

      await cancelIfDisconnected()

      const job = await libvirt.migrationProgress(uid, done).catch(() => undefined)
      if (!job || done.aborted) continue

      hasProgress = true
      transfer.onProgress(job.doneBytes, job.totalBytes)
      await route?.release()
    }
  }

  /** Has the target resume the guest as soon as QEMU exits here; libvirt notices 200 ms later. */
  async function handOver(pid: number): Promise<void> {
    await sockets.callPeer(peer, `/machines/${uid}/take`, await callOptions(), async () => {
      for (let waitedMs = 0; await system.isProcess(uid, pid); waitedMs += EXIT_POLL.intervalMs) {
        if (waitedMs >= EXIT_POLL.timeoutMs) {
          throw new KeelsonError('ABORTED', "the VM's QEMU process is still running")
        }

        await sleep(clock, EXIT_POLL.intervalMs, signal)
      }

      const recordWritten = records.write(uid, { ...(await records.read(uid)), hasLeft: true })
      await Promise.all([checkVolumes(), recordWritten])
    })
  }

  /** Has the target discard a failed attempt, but only if the guest still runs here. */
  async function prepareRetry(): Promise<boolean> {
    const [observed, record] = await Promise.all([libvirt.inspect(uid, signal), records.read(uid)])
    if (observed?.power.is !== 'Running' || record.hasLeft) return false

    await sockets.callPeer(peer, `/machines/${uid}/expect`, await callOptions())
    return true
  }

  let route: DirectRoute | undefined
  try {
    route = await sockets.openDirectRoute(uid, peer, options, cancel.signal)
    await migrate(route).finally(route.release)
  } catch (error) {
    // If memory was flowing, the route works and the relay would do no better.
    if (cancel.signal.aborted || hasProgress) throw error
    if (route && !(await prepareRetry().catch(() => false))) throw error

    log.warn({ err: error, uid }, 'relaying a live migration through the agents')
    transfer.onRelay(errorChain(error))
    await migrate()
  }
}
