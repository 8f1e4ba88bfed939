/** Checks that a DRBD device is closed, and builds `in-use` errors that name what holds it open. */
import { KeelsonError } from '@keelson/shared/errors'
import { describeHolders } from '../pools/index.ts'
import type { DrbdContext } from './context.ts'
import type { ResourceRecord } from './records.ts'

type Device = Pick<ResourceRecord, 'name' | 'minor'>

/**
 * On DRBD 9 (`Full`), throws an `in-use` error that lists the mounts and processes that have the
 * device open. DRBD 9 would allow a demotion while the device is open read-only, and that reader
 * would then block the promotion of every other node. DRBD 8.4 refuses the demotion by itself.
 */
export async function requireClosed(context: DrbdContext, device: Device): Promise<void> {
  if (context.profile.kind !== 'Full') return

  const holders = await context.findHolders(`/dev/drbd${device.minor}`)
  if (holders.length > 0) throw inUseError(device, holders)
}

/**
 * Rethrows a DRBD tool's error. An `in-use` error is replaced by one that lists the mounts and
 * processes that have the device open.
 */
export async function rethrowWithHolders(device: Device, error: unknown): Promise<never> {
  if (!(error instanceof KeelsonError) || error.reason !== 'in-use') throw error
  throw inUseError(device, await describeHolders(`/dev/drbd${device.minor}`))
}

function inUseError({ name }: Device, details: readonly string[]): KeelsonError {
  const problem = `volume ${name} is in use`
  return new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use', details })
}
