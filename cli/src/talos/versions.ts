/** The supported Talos versions, and their differences. Pure. */
import { usageError } from '../errors/index.ts'

const OLDEST_MINOR = 10
const NEWEST_MINOR = 14

/** A supported release of Talos 1. */
export interface TalosVersion {
  /** Such as "v1.13.9". */
  readonly tag: string
  readonly minor: number
  readonly patch: number
}

/** Throws INVALID_ARGUMENT for a malformed or unsupported version. */
export function parseTalosVersion(text: string): TalosVersion {
  const [, bare, major, minor, patch] = /^v?((\d+)\.(\d+)\.(\d+)(-[\w.-]+)?)$/.exec(text) ?? []
  if (!bare) throw usageError(`"${text}" is not a Talos version, such as v1.13.9`)

  if (major !== '1' || Number(minor) < OLDEST_MINOR || Number(minor) > NEWEST_MINOR) {
    throw usageError(`Talos v${bare} is not supported; use 1.${OLDEST_MINOR} to 1.${NEWEST_MINOR}`)
  }

  return { tag: `v${bare}`, minor: Number(minor), patch: Number(patch) }
}

/** Whether the version's DRBD extension can attach a volume on a node without a replica. */
export function hasDisklessClients({ minor, patch }: TalosVersion): boolean {
  return minor > 13 || (minor === 13 && patch >= 7)
}
