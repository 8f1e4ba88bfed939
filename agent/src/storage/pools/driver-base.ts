/** Setup and error handling shared by the real storage drivers. */
import type { CommandRunner } from '@keelson/shared/exec'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageDriver } from './driver.ts'
import { wrapSystemErrors } from './errno.ts'

export interface DriverOptions {
  /** Runs the tools of the driver's kind of storage. */
  readonly runner: CommandRunner
  /**
   * Directory of the volumes' stable device paths, created if missing; shared by the drivers of
   * one agent. On a tmpfs (under /run), so that no link survives a reboot that took its device.
   */
  readonly deviceDirectory: string
  /** Directory of the driver's own records, created if missing; survives reboots. */
  readonly stateDirectory: string
  readonly clock?: Clock
  /** How long removed data can still be brought back by hand. Default 30 s. */
  readonly trashHoldMs?: number
  /** Called after each step of each call; tests stop the process there. */
  readonly onStep?: (step: string) => void
}

/** What every part of a driver works with. */
export interface DriverContext {
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly deviceDirectory: string
  readonly stateDirectory: string
  readonly trashHoldMs: number
  /** Announces that a step was done and is on the disk; tests kill the process in here. */
  readonly step: (name: string) => void
}

/** The options with their defaults. */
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

/** The calls of a driver as its parts have them: the context comes first, nothing is optional. */
type DriverDeps<Context> = {
  readonly [Call in keyof StorageDriver]: (
    context: Context,
    ...args: Required<Parameters<StorageDriver[Call]>>
  ) => ReturnType<StorageDriver[Call]>
}

/** Builds a driver from its operations, and names the failed operation in system errors. */
export function assembleStorageDriver<Context>(
  context: Context,
  deps: DriverDeps<Context>,
): StorageDriver {
  return {
    preparePool: (pool, call = {}) =>
      wrapSystemErrors(`prepare pool ${pool.name}`, () => deps.preparePool(context, pool, call)),
    removePool: (pool, call = {}) =>
      wrapSystemErrors(`remove pool ${pool.name}`, () => deps.removePool(context, pool, call)),
    listPool: (pool, call = {}) =>
      wrapSystemErrors(`list pool ${pool.name}`, () => deps.listPool(context, pool, call)),
    ensureVolume: (pool, volume, call = {}) =>
      wrapSystemErrors(`ensure volume ${volume.name}`, () =>
        deps.ensureVolume(context, pool, volume, call),
      ),
    removeVolume: (pool, uid, call = {}) =>
      wrapSystemErrors(`remove volume ${uid}`, () => deps.removeVolume(context, pool, uid, call)),
    createSnapshot: (pool, snapshot, call = {}) =>
      wrapSystemErrors(`create snapshot ${snapshot.name}`, () =>
        deps.createSnapshot(context, pool, snapshot, call),
      ),
    readSnapshot: (pool, uid, read) =>
      wrapSystemErrors(`read snapshot ${uid}`, () => deps.readSnapshot(context, pool, uid, read)),
    scanSnapshot: (pool, uid, options) =>
      wrapSystemErrors(`scan snapshot ${uid}`, () =>
        deps.scanSnapshot(context, pool, uid, options),
      ),
    removeSnapshot: (pool, uid, call = {}) =>
      wrapSystemErrors(`remove snapshot ${uid}`, () =>
        deps.removeSnapshot(context, pool, uid, call),
      ),
    reclaim: (pool, call = {}) =>
      wrapSystemErrors(`reclaim space of pool ${pool.name}`, () =>
        deps.reclaim(context, pool, call),
      ),
  }
}
