/** The block devices of a simulated node, as guests and other consumers see them. */
import type { FakeReplicationNode } from '@keelson/agent/storage/drbd'
import {
  type FakeContent,
  type FakeDisk,
  type FakeVolume,
  writeFakeVolume,
} from '@keelson/agent/storage/pools'
import { KeelsonError } from '@keelson/shared/errors'

/** A DRBD device, or the device of an unreplicated volume. */
export interface Device {
  readonly node: string
  readonly name: string
  /** Identifies the content, so a rollback or a storage migration changes it. */
  readonly uid: string
  sizeBytes(): number
  /** Whether it can be opened for writing. */
  isWritable(): boolean
  /** Whether a write would complete now, instead of failing or hanging. */
  acceptsWrites(): boolean
  /** Undefined while no up-to-date data is reachable. */
  content(): FakeContent | undefined
  write(offsetBytes: number, text: string): Promise<void>
  setOpen(isOpen: boolean): void
}

/** The parts of a node that make up its devices. */
export interface DeviceHost {
  readonly name: string
  readonly disk: FakeDisk
  readonly replicated: FakeReplicationNode
  readonly isPoolFull: boolean
}

/** The device whose link has this name. */
export function findDevice(host: DeviceHost, name: string): Device | undefined {
  const replicated = host.replicated.findDevice(name)
  if (replicated) return { ...replicated, node: host.name, name }

  const volume = volumesOn(host).find((one) => one.name === name && isLinked(one))
  return volume && localDevice(host, volume)
}

/** All volumes in the node's pools. */
export function volumesOn({ disk }: Pick<DeviceHost, 'disk'>): FakeVolume[] {
  return [...disk.pools.values()].flatMap((pool) => [...pool.volumes.values()])
}

/** Direct access to a volume in a pool, which works without a link too. */
export function localDevice(host: DeviceHost, volume: FakeVolume): Device {
  const isWritable = (): boolean => isLinked(volume) && volumesOn(host).includes(volume)

  return {
    node: host.name,
    name: volume.name,
    uid: volume.uid,
    sizeBytes: () => volume.sizeBytes,
    isWritable,
    acceptsWrites: () => isWritable() && !host.isPoolFull,
    content: () => volume.content,
    async write(offsetBytes, text) {
      if (!volume.attached) throw new KeelsonError('NOT_FOUND', 'no such device')
      if (host.isPoolFull) throw new KeelsonError('RESOURCE_EXHAUSTED', 'no space left on device')

      writeFakeVolume(volume, offsetBytes, text)
    },
    setOpen(isOpen) {
      volume.inUse = isOpen
    },
  }
}

function isLinked({ attached, backing, unlinked }: FakeVolume): boolean {
  return attached && !backing && !unlinked
}

/** Writes the blocks that the target lacks. */
export async function copyBlocks(source: Device, target: Device): Promise<void> {
  const [from, to] = [source.content(), target.content()]
  if (!from || !to) throw new KeelsonError('ABORTED', 'input/output error')

  const missing = [...from].filter(([offset, text]) => to.get(offset) !== text)
  await Promise.all(missing.map(([offset, text]) => target.write(offset, text)))
}
