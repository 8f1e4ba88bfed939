/** Performs a planned storage step by calling its driver. It makes no decisions. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Filesystem } from '@keelson/shared/model'
import { type Clock, systemClock } from '@keelson/shared/runtime'
import type { ReplicationDriver } from '../drbd/index.ts'
import type {
  CallOptions,
  PoolState,
  SnapshotState,
  StorageDriver,
  VolumeState,
} from '../pools/driver.ts'
import { receiveTransfer, type TransferTransport } from '../transfer/index.ts'
import { isStorageStep, type ResourceStep, type Step, type StorageStep } from './step.ts'

/** The resulting state of a step's item, if the driver returns it. */
export interface StepResult {
  readonly pool?: PoolState
  readonly volume?: VolumeState
  readonly snapshot?: SnapshotState
  readonly filesystem?: Filesystem
}

/** The drivers that perform steps. */
export interface StepTools {
  readonly driver: StorageDriver
  /** Absent where the agent does not support transfers. */
  readonly transfers?: TransferTransport | undefined
  readonly clock?: Clock
  /** Absent if the agent has no DRBD support. */
  readonly replication?: ReplicationDriver | undefined
  /**
   * Formats a blank device; succeeds if the device already has that file system. Absent if volumes
   * are not real devices.
   */
  readonly makeFilesystem?:
    | ((device: string, filesystem: Filesystem, options: CallOptions) => Promise<void>)
    | undefined
}

/** Performs a step. Driver errors propagate. */
export function performStep(
  tools: StepTools,
  step: Step,
  options: CallOptions,
): Promise<StepResult> {
  return isStorageStep(step)
    ? performStorageStep(tools, step, options)
    : performResourceStep(tools, step, options)
}

/** Performs a step on a pool, volume or snapshot, and returns the item's new state, if any. */
async function performStorageStep(
  { clock = systemClock, driver, transfers }: StepTools,
  step: StorageStep,
  options: CallOptions,
): Promise<StepResult> {
  const { pool } = step

  switch (step.type) {
    case 'PreparePool':
      return { pool: await driver.preparePool(pool, options) }
    case 'RemovePool':
      await driver.removePool(pool, { ...options, lost: step.lost })
      return {}
    case 'EnsureReplica':
      return { volume: await driver.ensureVolume(pool, step.volume, options) }
    case 'RemoveReplica':
      await driver.removeVolume(pool, step.volumeUid, options)
      return {}
    case 'CreateSnapshot':
      return { snapshot: await driver.createSnapshot(pool, step.snapshot, options) }
    case 'Receive':
      if (!transfers) {
        throw new KeelsonError('FAILED_PRECONDITION', 'this agent does not support transfers')
      }

      return receiveTransfer({ clock, driver, transport: transfers }, step, options)
    case 'RemoveSnapshot':
      await driver.removeSnapshot(pool, step.snapshotUid, options)
      return {}
    case 'Reclaim':
      await driver.reclaim(pool, { ...options, isUrgent: step.isUrgent ?? false })
      return {}
  }
}

/** Performs a step that formats a volume, or that configures or removes its DRBD resource. */
async function performResourceStep(
  { replication, makeFilesystem }: StepTools,
  step: ResourceStep,
  options: CallOptions,
): Promise<StepResult> {
  if (step.type === 'MakeFilesystem') {
    await makeFilesystem?.(step.device, step.filesystem, options)
    // A DRBD device was promoted for formatting, so restore its desired role.
    if (step.resource) await replication?.ensureResource(step.resource, options)
    return { filesystem: step.filesystem }
  }

  if (replication === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', 'this agent has no DRBD support')
  }

  if (step.type === 'EnsureResource') await replication.ensureResource(step.resource, options)
  else if (step.type === 'DemoteResource') await replication.demoteResource(step.uid, options)
  else await replication.removeResource(step.uid, options)

  return {}
}
