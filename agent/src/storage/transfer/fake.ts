/** Simulates copying volumes and snapshots between nodes, on fake disks in one process. */
import { KeelsonError } from '@keelson/shared/errors'
import { type DesiredTransfer, sourceInUseMessage } from '@keelson/shared/model'
import { type Clock, sleep } from '@keelson/shared/runtime'
import type { FakeContent, FakeDisk, FakeVolume } from '../pools/index.ts'
import type { PullRequest, TransferSource, TransferTransport } from './transport.ts'

const TICK_MS = 250

/** Connects simulated nodes. */
export interface FakeTransferNetwork {
  /** The transport for one run of a node's agent. */
  transport(node: string, disk: FakeDisk): TransferTransport
}

interface Server {
  readonly disk: FakeDisk
  readonly transfers: readonly DesiredTransfer[]
  readonly source: TransferSource
}

/** Creates a network that copies at the given rate. */
export function createFakeTransferNetwork(
  clock: Clock,
  bytesPerSecond: number,
): FakeTransferNetwork {
  const servers = new Map<string, Server>()

  /** The content to copy. Throws if the source is unreachable, in use or missing. */
  function readSource({ transfer, uid }: PullRequest): FakeContent {
    const { node } = transfer.source
    const server = servers.get(node)
    if (!server?.transfers.some(({ id }) => id === transfer.id)) {
      throw new KeelsonError('UNAVAILABLE', `node ${node} does not answer`)
    }

    if (transfer.volumeUid !== undefined) {
      const volume = volumeAt(server.disk, server.source.volumeDevice(transfer.volumeUid))
      if (volume.inUse || volume.beingWritten) {
        throw new KeelsonError('FAILED_PRECONDITION', sourceInUseMessage(node))
      }

      if (uid === volume.uid) return volume.content
    }

    for (const { snapshots } of server.disk.pools.values()) {
      if (snapshots.has(uid)) return snapshots.get(uid)!.content
    }

    throw new KeelsonError('NOT_FOUND', `snapshot ${uid} is not on node ${node}`)
  }

  return {
    transport: (node, disk) => ({
      serve(transfers, source) {
        servers.set(node, { disk, transfers, source })
      },
      async pull(request, { onProgress, signal }) {
        const target = volumeAt(disk, request.device)
        const totalBytes = target.sizeBytes
        const rate = Math.min(bytesPerSecond, request.transfer.bytesPerSecond ?? bytesPerSecond)
        const tickBytes = Math.ceil((rate * TICK_MS) / 1_000)
        for (let copiedBytes = 0; copiedBytes < totalBytes; copiedBytes += tickBytes) {
          // Fail the copy if the source has become unavailable since the last tick.
          readSource(request)
          onProgress?.({ copiedBytes, totalBytes })
          await sleep(clock, TICK_MS, signal)
        }

        target.content = readSource(request)

        // The size stays the same. `grow` calls the pool driver, and only after such a call does a
        // simulated node save its disk, with the new content, to a file.
        await request.grow(totalBytes)
      },
      async stop() {
        servers.delete(node)
      },
    }),
  }
}

function volumeAt(disk: FakeDisk, device: string): FakeVolume {
  const uid = device.replace('/dev/fake-', '')
  for (const { volumes } of disk.pools.values()) {
    if (volumes.has(uid)) return volumes.get(uid)!
  }

  throw new KeelsonError('NOT_FOUND', `${device} does not exist`)
}
