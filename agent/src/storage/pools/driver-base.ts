/** Setup and error handling shared by the real storage drivers. */
import type { CommandRunner } from '@keelson/shared/exec'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { StorageDriver } from './driver.ts'
import { attempt } from './errno.ts'

/** What a driver needs. */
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
type DriverParts<Context> = {
  readonly [Call in keyof StorageDriver]: (
    context: Context,
    ...args: Required<Parameters<StorageDriver[Call]>>
  ) => ReturnType<StorageDriver[Call]>
}

/** Builds a driver from its operations, and names the failed operation in system errors. */
export function driverOf<Context>(context: Context, parts: DriverParts<Context>): StorageDriver {
  return {
    preparePool: (pool, call = {}) =>
      attempt(`prepare pool ${pool.name}`, () => parts.preparePool(context, pool, call)),
    removePool: (pool, call = {}) =>
      attempt(`remove pool ${pool.name}`, () => parts.removePool(context, pool, call)),
    listPool: (pool, call = {}) =>
      attempt(`list pool ${pool.name}`, () => parts.listPool(context, pool, call)),
    ensureVolume: (pool, volume, call = {}) =>
      attempt(`ensure volume ${volume.name}`, () =>
        parts.ensureVolume(context, pool, volume, call),
      ),
    removeVolume: (pool, uid, call = {}) =>
      attempt(`remove volume ${uid}`, () => parts.removeVolume(context, pool, uid, call)),
    createSnapshot: (pool, snapshot, call = {}) =>
      attempt(`create snapshot ${snapshot.name}`, () =>
        parts.createSnapshot(context, pool, snapshot, call),
      ),
    readSnapshot: (pool, uid, read) =>
      attempt(`read snapshot ${uid}`, () => parts.readSnapshot(context, pool, uid, read)),
    scanSnapshot: (pool, uid, options) =>
      attempt(`scan snapshot ${uid}`, () => parts.scanSnapshot(context, pool, uid, options)),
    removeSnapshot: (pool, uid, call = {}) =>
      attempt(`remove snapshot ${uid}`, () => parts.removeSnapshot(context, pool, uid, call)),
    reclaim: (pool, call = {}) =>
      attempt(`reclaim space of pool ${pool.name}`, () => parts.reclaim(context, pool, call)),
  }
}
