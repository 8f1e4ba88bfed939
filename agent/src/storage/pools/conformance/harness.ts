/** The harness interface and shared helpers of the StorageDriver conformance suite. */
import { KeelsonError } from '@keelson/shared/errors'
import { expect } from 'vitest'
import type { PoolConfig, StorageDriver, VolumeConfig, VolumeState } from '../driver.ts'

/** The test environment of one pool, created for each test. */
export interface StorageHarness {
  /** Not yet prepared. */
  readonly pool: PoolConfig
  /** At least 256 MiB. */
  readonly capacityBytes: number
  readonly trashHoldMs: number
  /** Creates a driver as after an agent restart, with only the on-disk state. */
  createDriver(): StorageDriver
  /** Advances the driver's clock. */
  advance(durationMs: number): void
  /** Writes through the volume's device and flushes it. */
  write(volume: VolumeState, offsetBytes: number, data: string): Promise<void>
  /** Reads through the volume's device. Unwritten bytes read as `\0`. */
  read(volume: VolumeState, offsetBytes: number, lengthBytes: number): Promise<string>
  /** Keeps the device in use, as a mount does, until the returned function is called. */
  hold(volume: VolumeState): Promise<() => Promise<void>>
  /** Simulates the effect of a node reboot on devices. */
  reboot(): Promise<void>
  /** Hides the pool, as a missing mount would. The returned function restores it. */
  hidePool(): Promise<() => Promise<void>>
  /** Destroys a volume's data behind the driver's back. */
  destroyData(volume: VolumeState): Promise<void>
  /** Adds an unmanaged object to the pool, and returns its expected entry in `orphans`. */
  addForeign(): Promise<string>
  foreignIsUntouched(): Promise<boolean>
  close(): Promise<void>
}

/** Returns the current test's harness, driver and pool. */
export type StorageTestContext = () => {
  readonly h: StorageHarness
  readonly driver: StorageDriver
  readonly pool: PoolConfig
}

export const MIB = 1024 * 1024
/** Upper bound on a volume's metadata overhead. */
export const OVERHEAD_BYTES = 4 * MIB
export const DATA: VolumeConfig = { uid: 'volume-a', name: 'data', sizeBytes: 16 * MIB }
export const OTHER: VolumeConfig = { uid: 'volume-b', name: 'other', sizeBytes: 16 * MIB }
export const SNAP = { uid: 'snap-a', name: 'before', volumeUid: DATA.uid } as const
export const TEXT = 'the beam that ties the frame to the keel'

/** Checks the error's code and, where given, its reason and message. */
export async function expectError(
  promise: Promise<unknown>,
  expected: { code: string; reason?: string; message?: unknown },
): Promise<KeelsonError> {
  const error = await promise.then(
    () => undefined,
    (reason) => reason,
  )

  expect(error).toBeInstanceOf(KeelsonError)
  expect(error).toMatchObject(expected)
  return error
}
