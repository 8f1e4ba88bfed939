/** Checks that a DRBD device is closed, and builds `in-use` errors that name what holds it open. */
import { KeelsonError } from '@keelson/shared/errors'
import { describeHolders } from '../pools/index.ts'
import type { DrbdContext } from './context.ts'
import type { ResourceRecord } from './records.ts'

type Device = Pick<ResourceRecord, 'name' | 'minor'>

/**
 * Raises `in-use` with the holders while the device is open. DRBD 8.4 refuses by itself. DRBD 9
 * demotes under a read-only opener, which then blocks the promotion of every other node.
 */
export async function requireClosed(context: DrbdContext, device: Device): Promise<void> {
  if (context.profile.kind !== 'Full') return

  const holders = await context.findHolders(`/dev/drbd${device.minor}`)
  if (holders.length > 0) throw inUseError(device, holders)
}

/** Rethrows the error of a tool; an `in-use` error gets the holders of the device. */
export async function rethrowWithHolders(device: Device, error: unknown): Promise<never> {
  if (!(error instanceof KeelsonError) || error.reason !== 'in-use') throw error
  throw inUseError(device, await describeHolders(`/dev/drbd${device.minor}`))
}

function inUseError({ name }: Device, details: readonly string[]): KeelsonError {
  const problem = `volume ${name} is in use`
  return new KeelsonError('FAILED_PRECONDITION', problem, { reason: 'in-use', details })
}
