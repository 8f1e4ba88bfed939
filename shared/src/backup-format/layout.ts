/**
 * Derives the names and passwords of the restic repositories in a backup target. A target holds one
 * restic repository per volume or VM, because a restic password opens a whole repository. Names and
 * passwords are stored data: they can never change.
 */
import { createHash } from 'node:crypto'

/** A restic repository directly below a target's location. */
export interface RepositoryAccess {
  readonly name: string
  readonly password: string
}

/** An empty repository that marks a location as a target and tests the recovery key. */
export const MARKER_REPOSITORY = 'keelson'

/** The repository of state backups, which all clusters that use the target share. */
export const STATE_REPOSITORY = 'cluster-state'

/** Matches the repositories that hold backups of a volume or VM. */
export const SOURCE_REPOSITORY = /^(volume|vm)-[\w-]{1,64}$/

/** The repository of a volume or VM. */
export function repositoryName(kind: 'volume' | 'vm', uid: string): string {
  return `${kind}-${uid}`
}

/** Derives a repository's password from the recovery key, which is 64 hexadecimal digits. */
export function repositoryAccess(recoveryKey: string, name: string): RepositoryAccess {
  if (SOURCE_REPOSITORY.test(name)) return sourceAccess(dataKeyOf(recoveryKey), name)
  return { name, password: derive(name, recoveryKey) }
}

/** The key of all volume and VM repositories. It does not open backups of the cluster state. */
export function dataKeyOf(recoveryKey: string): string {
  return derive('data', recoveryKey)
}

/** Derives the password of a volume or VM repository from the data key. */
export function sourceAccess(dataKey: string, name: string): RepositoryAccess {
  return { name, password: derive(name, dataKey) }
}

function derive(name: string, key: string): string {
  return createHash('sha256').update(`${name}:${key.toLowerCase()}`).digest('hex')
}

/** Whether a location is an S3 URL rather than a directory. */
export function isS3Location(location: string): boolean {
  return /^https?:\/\//.test(location)
}

/** Whether a location is an absolute path, or `http(s)://HOST/BUCKET[/PREFIX]` without a login. */
export function isValidLocation(location: string): boolean {
  if (location.length > 1024 || /\/\.\.?(\/|$)/.test(location)) return false
  if (!isS3Location(location)) return /^\/[^/\p{Cc}]\P{Cc}*$/u.test(location)
  return /^https?:\/\/[\w.:[\]-]+(\/[\w.-]+)+\/?$/.test(location) && URL.canParse(location)
}

/** Scans read every pack of a target once in this time. Coordinators and nodes must agree on it. */
export const READ_CYCLE_MS: number = 28 * 24 * 3_600_000

/** A part of that cycle, in epoch milliseconds. It includes `from`, but not `to`. */
export interface ReadPeriod {
  readonly from: number
  readonly to: number
}
