/**
 * The state of the fake storage driver, as plain data. A new driver on the same disk simulates an
 * agent restart, `rebootFakeDisk` a reboot, and dropping the disk a lost node.
 */
import { assert } from '@keelson/shared/errors'
import type { PoolConfig, SnapshotState } from './driver.ts'

/** Written data by byte offset. Everything else reads as zeros. */
export type FakeContent = ReadonlyMap<number, string>

/** A volume on a fake disk. Tests set `inUse` and `beingWritten`. */
export interface FakeVolume {
  readonly uid: string
  readonly name: string
  sizeBytes: number
  content: FakeContent
  attached: boolean
  /** Mounted or open. */
  inUse: boolean
  /** Written all the time, so that it cannot be copied. */
  beingWritten: boolean
  /** The volume backs a DRBD device. */
  backing?: boolean
  /** It has no stable path, because it is being transferred. */
  unlinked?: boolean
  /** Simulated DRBD metadata at the end of the device; opaque to the storage driver. */
  replication?: object
}

/** A snapshot on a fake disk. */
export interface FakeSnapshot {
  readonly state: SnapshotState
  readonly content: FakeContent
}

/** A pool on a fake disk. */
export interface FakePool {
  readonly config: PoolConfig
  readonly volumes: Map<string, FakeVolume>
  readonly snapshots: Map<string, FakeSnapshot>
  /** Uids of the volumes that were created and not removed. */
  readonly records: Set<string>
  readonly trash: { readonly removedAt: number; readonly allocatedBytes: number }[]
}

/** A node's storage. */
export interface FakeDisk {
  readonly totalBytes: number
  readonly supportsReflink: boolean
  /** Pools by path. Tests delete an entry to simulate a missing pool. */
  readonly pools: Map<string, FakePool>
  /** Uids of the pools that were prepared; kept apart from the pools, as the real records are. */
  readonly prepared: Set<string>
  /** The fake replication driver's records of its resources, by UID. */
  replication?: Map<string, object>
  /** Paths of unmanaged files. */
  readonly foreign: Set<string>
}

/** An empty disk of `totalBytes`, which all its pools share. */
export function createFakeDisk(options: {
  readonly totalBytes: number
  /** Default true. */
  readonly supportsReflink?: boolean
}): FakeDisk {
  return {
    totalBytes: options.totalBytes,
    supportsReflink: options.supportsReflink ?? true,
    pools: new Map(),
    prepared: new Set(),
    foreign: new Set(),
  }
}

/** Simulates a node reboot: all devices disappear, and all data remains. */
export function rebootFakeDisk(disk: FakeDisk): void {
  for (const pool of disk.pools.values()) {
    for (const volume of pool.volumes.values()) {
      volume.attached = false
      volume.inUse = false
      volume.beingWritten = false
    }
  }
}

/** Writes through a volume's device. A write at an offset replaces an earlier one there. */
export function writeFakeVolume(volume: FakeVolume, offsetBytes: number, data: string): void {
  assert(volume.attached, `fake volume ${volume.name} is not attached`)
  assert(offsetBytes + data.length <= volume.sizeBytes, 'write past the end of a fake volume')
  volume.content = new Map([...volume.content, [offsetBytes, data]])
}
