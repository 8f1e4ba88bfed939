/** Sends the blocks of a volume and its snapshots to the node that is copying them. */
import { constants, type FileHandle, open } from 'node:fs/promises'
import { type Duplex, duplexPair } from 'node:stream'
import { KeelsonError } from '@keelson/shared/errors'
import { type DesiredTransfer, sourceInUseMessage } from '@keelson/shared/model'
import { describeHolders, errnoOf, findHolders } from '../pools/index.ts'
import { openBlockDevice } from './block-device.ts'
import { sendBlocks } from './block-sync.ts'
import { createFrameStream, type FrameStream } from './frames.ts'
import type { TransferSource } from './transport.ts'

/** Serves the snapshots and the volume of a transfer, on one connection at a time. */
export interface Sender {
  readonly transfer: DesiredTransfer
  /** Replaces the current connection. Raises PERMISSION_DENIED for data outside the transfer. */
  connect(uid: string): Duplex
  /** Disconnects and releases the volume. */
  close(): Promise<void>
}

/**
 * Creates the source side of one transfer. If the volume itself moves, its device is held open
 * exclusively from the first connection until `close`, so that nothing can mount it.
 *
 * `connect(uid)` returns a stream over which the target node reads that volume or snapshot.
 */
export function createSender(transfer: DesiredTransfer, source: TransferSource): Sender {
  const { replicated, snapshotSizesBytes, snapshotUids, volumeUid } = transfer
  let exclusiveHandle: FileHandle | undefined
  let connection: Duplex | undefined
  let lastSend = Promise.resolve()

  /** Serves the blocks of the volume or snapshot with this UID until the target disconnects. */
  async function send(frames: FrameStream, uid: string): Promise<void> {
    // `volumeUid` is set if the transfer moves the volume, and not only snapshots. The volume is
    // then held exclusively from the first request on, even if that request is for a snapshot.
    if (volumeUid !== undefined) {
      exclusiveHandle ??= await claimDevice(source.volumeDevice(volumeUid), transfer.source.node)
    }

    const sendFrom = async (path: string) => {
      await using device = await openBlockDevice(path, 'read')
      // The snapshot of a replicated volume ends with DRBD metadata, which is not sent. In all
      // other cases, `dataBytes` is undefined and the whole device is sent.
      const dataBytes = replicated ? snapshotSizesBytes[snapshotUids.indexOf(uid)] : undefined
      await sendBlocks(frames, device, dataBytes ?? (await device.sizeBytes()))
    }

    if (uid === volumeUid) await sendFrom(source.volumeDevice(uid))
    else await source.readSnapshot(uid, sendFrom)
  }

  return {
    transfer,
    connect(uid) {
      if (uid !== volumeUid && !snapshotUids.includes(uid)) {
        throw new KeelsonError('PERMISSION_DENIED', `${uid} is not part of transfer ${transfer.id}`)
      }

      // A transfer has one connection at a time, so a reconnect replaces the previous connection.
      connection?.destroy()

      // An in-memory pipe: this sender uses one end, and the caller relays the other to the target.
      const [peerEnd, senderEnd] = duplexPair()
      peerEnd.once('close', () => senderEnd.destroy())
      connection = peerEnd

      const frames = createFrameStream(senderEnd, transfer.target.node)
      // Start only after the previous connection's send has ended. Errors go to the target.
      lastSend = lastSend.then(() => send(frames, uid)).catch(frames.sendError)
      return peerEnd
    },
    async close() {
      connection?.destroy()
      await lastSend
      await exclusiveHandle?.close()
    },
  }
}

/** Opens a device exclusively, which prevents mounts. Raises FAILED_PRECONDITION if in use. */
async function claimDevice(device: string, node: string): Promise<FileHandle> {
  const inUseError = (holders: readonly string[]) =>
    new KeelsonError('FAILED_PRECONDITION', `${sourceInUseMessage(node)}: ${holders[0]}`)

  // QEMU and most other programs do not use O_EXCL, so the open below would not detect them.
  const holders = await findHolders(device)
  if (holders.length > 0) throw inUseError(holders)

  try {
    return await open(device, constants.O_RDONLY | constants.O_EXCL)
  } catch (error) {
    throw errnoOf(error) === 'EBUSY' ? inUseError(await describeHolders(device)) : error
  }
}
