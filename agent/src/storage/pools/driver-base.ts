/** Setup and error handling shared by the real storage drivers. */
import type { CommandRunner } from '@keelson/shared/exec'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageDriver } from './driver.ts'
import { wrapSystemErrors } from './errno.ts'

export interface DriverOptions {
  /** Runs storage tools such as losetup, lvm and zfs. */
  readonly runner: CommandRunner
  /**
   * Directory of the volumes' stable device paths, created if missing; shared by the drivers of
   * one agent. Belongs on a tmpfs (under /run), so that no stale link survives a reboot.
   */
  readonly deviceDirectory: string
  /** Directory of the driver's own records, created if missing; survives reboots. */
  readonly stateDirectory: string
  readonly clock?: Clock
  /** How long deleted data stays in the trash, where it can be restored manually. Default 30 s. */
  readonly trashHoldMs?: number
  /** Called after each step of each call; tests stop the process there. */
  readonly onStep?: (step: string) => void
}

/** Dependencies and settings common to all storage drivers. */
export interface DriverContext {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly deviceDirectory: string
  readonly stateDirectory: string
  readonly trashHoldMs: number
  /** Reports that a step is complete and durable. Crash tests kill the process here. */
  readonly step: (name: string) => void
}

/**
 * Builds the context that every pool driver needs, with defaults for omitted options. `trashHoldMs`
 * is how long deleted volumes stay in the trash. `step` is a hook with which tests simulate
 * crashes.
 */
export function driverContext(options: DriverOptions): DriverContext {
  return {
    runner: options.runner,
    clock: options.clock ?? systemClock,
    deviceDirectory: options.deviceDirectory,
    stateDirectory: options.stateDirectory,
    trashHoldMs: options.trashHoldMs ?? 30_000,
    step: options.onStep ?? (() => undefined),
  }
}

type Given<Arguments> = { [Index in keyof Arguments]-?: Exclude<Arguments[Index], undefined> }

/** The StorageDriver methods as functions that take a context first, and no optional arguments. */
type DriverOperations<Context> = {
  readonly [Call in keyof StorageDriver]-?: (
    context: Context,
    ...args: Given<Parameters<Required<StorageDriver>[Call]>>
  ) => ReturnType<Required<StorageDriver>[Call]>
}

/** Builds a driver from its operations, and names the failed operation in system errors. */
export function assembleStorageDriver<Context>(
  context: Context,
  operations: DriverOperations<Context>,
): StorageDriver {
  return {
    preparePool: (pool, options = {}) =>
      wrapSystemErrors(`prepare pool ${pool.name}`, () =>
        operations.preparePool(context, pool, options),
      ),
    removePool: (pool, options = {}) =>
      wrapSystemErrors(`remove pool ${pool.name}`, () =>
        operations.removePool(context, pool, options),
      ),
    listPool: (pool, options = {}) =>
      wrapSystemErrors(`list pool ${pool.name}`, () => operations.listPool(context, pool, options)),
    ensureVolume: (pool, volume, options = {}) =>
      wrapSystemErrors(`ensure volume ${volume.name}`, () =>
        operations.ensureVolume(context, pool, volume, options),
      ),
    removeVolume: (pool, uid, options = {}) =>
      wrapSystemErrors(`remove volume ${uid}`, () =>
        operations.removeVolume(context, pool, uid, options),
      ),
    readVolume: (pool, uid, read) =>
      wrapSystemErrors(`read volume ${uid}`, () => operations.readVolume(context, pool, uid, read)),
    createSnapshot: (pool, snapshot, options = {}) =>
      wrapSystemErrors(`create snapshot ${snapshot.name}`, () =>
        operations.createSnapshot(context, pool, snapshot, options),
      ),
    readSnapshot: (pool, uid, read) =>
      wrapSystemErrors(`read snapshot ${uid}`, () =>
        operations.readSnapshot(context, pool, uid, read),
      ),
    scanSnapshot: (pool, uid, options) =>
      wrapSystemErrors(`scan snapshot ${uid}`, () =>
        operations.scanSnapshot(context, pool, uid, options),
      ),
    removeSnapshot: (pool, uid, options = {}) =>
      wrapSystemErrors(`remove snapshot ${uid}`, () =>
        operations.removeSnapshot(context, pool, uid, options),
      ),
    reclaim: (pool, options = {}) =>
      wrapSystemErrors(`reclaim space of pool ${pool.name}`, () =>
        operations.reclaim(context, pool, options),
      ),
  }
}
