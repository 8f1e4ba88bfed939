/** Names a full disk in the errors of a coordinator that cannot lead, and so shows no findings. */
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'
import { filesystemFreeBytes } from '../store/index.ts'
import { STORE_FULL_BYTES } from '../telemetry/findings/index.ts'

/** An etcd member on the same disk exits without telling its clients why. */
export function withFullDisk(error: unknown, directory: string): unknown {
  if (!isCode(error, 'UNAVAILABLE')) return error

  const freeBytes = filesystemFreeBytes(directory)
  if (freeBytes >= STORE_FULL_BYTES) return error

  const { cause, details, message, reason } = KeelsonError.from(error)
  const disk = `its disk is full (${formatSize(freeBytes)} free in ${directory})`
  return new KeelsonError('UNAVAILABLE', `${message}; ${disk}`, {
    cause,
    ...(reason && { reason }),
    details: [...details, 'free some space: without a store, changes and failovers are refused'],
  })
}
