/**
 * Carries volume and snapshot transfers between nodes over mutual TLS. A node listens only while it
 * is the source of a transfer.
 */
import type { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { Clock } from '@keelson/shared/runtime'
import {
  listenForPeers,
  openPeerStream,
  type PeerCredentials,
  type PeerListener,
} from '../../connection/peers/index.ts'
import type { CallOptions } from '../pools/index.ts'
import { openBlockDevice } from './block-device.ts'
import { receiveBlocks } from './block-sync.ts'
import { createFrameStream } from './frames.ts'
import { createPacer } from './pacer.ts'
import { createSender, type Sender } from './sender.ts'
import type { PullRequest, TransferTransport } from './transport.ts'

export const TRANSFER_PORT = 6093
/** The target reconnects after this long without traffic. */
const STALL_MS = 60_000

export interface TlsTransportOptions {
  /** IP address to listen on. */
  readonly address: string
  /** This node's current certificate and key. */
  readonly proof: () => Promise<PeerCredentials>
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly warn: (error: unknown) => void
}

/**
 * Creates the transport that copies volumes and snapshots between nodes over mutual TLS. `serve`
 * sets the outgoing transfers, each of which gets a sender; `pull` copies from another node.
 */
export function createTlsTransport(options: TlsTransportOptions): TransferTransport {
  const { address, clock, warn } = options
  const senders = new Map<string, Sender>()
  let listener: PeerListener | undefined
  let lastListenerUpdate = Promise.resolve()

  /** The UID of a node that is the target of an outgoing transfer; undefined for any other node. */
  function findTargetNodeUid(node: string): string | undefined {
    const sender = [...senders.values()].find(({ transfer }) => transfer.target.node === node)
    return sender?.transfer.target.uid
  }

  /**
   * Listens while this node has outgoing transfers, and closes the listener when it has none. Only
   * the target node of a transfer may connect to that transfer.
   */
  async function updateListener(): Promise<void> {
    if (senders.size === 0) {
      await listener?.close()
      listener = undefined
      return
    }

    listener ??= await listenForPeers({
      address,
      port: TRANSFER_PORT,
      proof: options.proof,
      clock,
      uidOf: findTargetNodeUid,
      answer: () => Promise.reject(new KeelsonError('UNIMPLEMENTED', 'transfers are streams')),
      async connect(node, path) {
        // The path is /transfers/<transfer ID>/<volume or snapshot UID>.
        const [, id = '', uid = ''] = /^\/transfers\/([^/]+)\/([^/]+)$/.exec(path) ?? []
        const sender = senders.get(id)
        if (sender?.transfer.target.node !== node) {
          throw new KeelsonError('PERMISSION_DENIED', `there is no transfer ${id} to node ${node}`)
        }

        return { stream: sender.connect(uid) }
      },
    })
  }

  return {
    serve(transfers, source) {
      if (transfers.length === 0 && senders.size === 0) return

      for (const [id, sender] of senders) {
        if (transfers.some((transfer) => transfer.id === id)) continue

        senders.delete(id)
        sender.close().catch(warn)
      }

      for (const transfer of transfers) {
        if (!senders.has(transfer.id)) senders.set(transfer.id, createSender(transfer, source))
      }

      // Chain the updates, so that opening and closing the listener never overlap.
      lastListenerUpdate = lastListenerUpdate.then(updateListener).catch(warn)
    },
    pull: (request, callOptions) => pull(options, request, callOptions),
    async stop() {
      const closed = [...senders.values()].map((sender) => sender.close())
      senders.clear()
      await Promise.all([...closed, lastListenerUpdate.then(updateListener)])
    },
  }
}

/** Connects to the transfer's source node, and copies one volume or snapshot to a local device. */
async function pull(
  { clock, proof: getCredentials, runner }: TlsTransportOptions,
  { device: path, grow, isThin, transfer, uid }: PullRequest,
  { onProgress, signal = AbortSignal.any([]) /* never aborts */ }: CallOptions,
): Promise<void> {
  await using device = await openBlockDevice(path, 'write')
  const source = { ...transfer.source, port: TRANSFER_PORT }
  const connectOptions = { proof: await getCredentials(), clock, signal }
  const stream = await openPeerStream(
    source,
    `/transfers/${transfer.id}/${uid}`,
    connectOptions,
  ).catch((cause) => {
    if (!isCode(cause, 'PERMISSION_DENIED')) throw cause

    // The source may learn of the transfer later than this node, so make the error retryable.
    throw new KeelsonError('UNAVAILABLE', 'the source has not accepted the transfer', { cause })
  })

  const frames = createFrameStream(stream, source.node)
  const socket = addAbortSignal(signal, stream as Socket)
  socket.setNoDelay().setTimeout(STALL_MS, () => socket.destroy())

  async function discard(offsetBytes: number, lengthBytes: number): Promise<void> {
    // Only a thin pool gets space back from a discard.
    if (!isThin) return

    const args = ['--force', '--offset', `${offsetBytes}`, '--length', `${lengthBytes}`, path]

    // A failure is harmless: `receiveBlocks` rereads the range, and writes zeros where needed.
    await runner.run({ file: 'blkdiscard', args, timeoutMs: STALL_MS }).catch(() => undefined)
  }

  try {
    // Unlike a snapshot, the volume itself could change during the copy, so all of it is verified.
    const isMutable = uid === transfer.volumeUid
    const { bytesPerSecond } = transfer
    const pace = bytesPerSecond ? createPacer(clock, bytesPerSecond, signal) : undefined
    await receiveBlocks(frames, device, { discard, grow, isMutable, onProgress, pace })
  } finally {
    socket.destroy()
  }
}
