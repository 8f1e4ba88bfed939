/** Reads a file pool's capacity and probes the features of its file system. */
import { constants, copyFile, open, stat, statfs, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import type { PoolConfig, PoolState, SnapshotState } from '../driver.ts'
import { errnoOf, ifExists, wrapSystemErrors } from '../errno.ts'
import type { FileContext, PoolCapabilities } from './context.ts'
import { isEphemeral } from './ephemeral.ts'
import type { ImageStats } from './image.ts'
import type { PoolDirectory } from './pool-directory.ts'

/** Prefix of short-lived files in `incoming`. */
export const PROBE_PREFIX = '.probe-'

/** File system names by statfs type; see linux/magic.h. */
const FILESYSTEMS: ReadonlyMap<number, string> = new Map([
  [0xef53, 'ext4'],
  [0x58465342, 'xfs'],
  [0x9123683e, 'btrfs'],
  [0x01021994, 'tmpfs'],
  [0x858458f6, 'ramfs'],
  [0x794c7630, 'overlayfs'],
  [0x2fc12fc1, 'zfs'],
  [0xf2f52010, 'f2fs'],
  [0x6969, 'nfs'],
])

/** The contents of a pool that affect its capacity. */
export interface PoolContents {
  readonly volumes: readonly ImageStats[]
  readonly snapshots: readonly SnapshotState[]
  readonly trashBytes: number
}

/**
 * Reads a file pool's capacity, features and warnings. `contents` are its volumes, snapshots and
 * trash, from which the space to hold back for future writes is computed.
 */
export async function readPoolState(
  context: FileContext,
  pool: PoolConfig,
  directory: PoolDirectory,
  contents: PoolContents,
): Promise<PoolState> {
  const fsStats = await wrapSystemErrors(`read the free space of ${directory.root}`, () =>
    statfs(directory.root),
  )

  const { dev } = await wrapSystemErrors(`look at ${directory.root}`, () => stat(directory.root))
  const capabilities = await readCapabilities(context, directory)

  // The file system's magic number, converted to an unsigned 32-bit value.
  const magic = fsStats.type >>> 0
  const filesystem = FILESYSTEMS.get(magic) ?? `0x${magic.toString(16)}`

  const warnings = warningsFor(pool, filesystem, capabilities)
  if (await isEphemeral(directory.root, context.stateDirectory)) {
    warnings.push(`${pool.path} is inside the agent's container: replacing it destroys all volumes`)
  }

  return {
    totalBytes: fsStats.blocks * fsStats.bsize,
    freeBytes: Math.max(0, fsStats.bavail * fsStats.bsize - reservedBytes(pool, contents)),
    trashBytes: contents.trashBytes,
    filesystem,
    supportsReflink: capabilities.supportsReflink,
    // Pools with the same value are on one file system, and compete for its free space.
    sharedSpace: `device ${dev}`,
    warnings,
  }
}

/** The free space that a thick (FILE) pool must hold back so that no write to a volume fails. */
function reservedBytes(pool: PoolConfig, contents: PoolContents): number {
  if (pool.kind !== 'FILE') return 0

  let total = 0

  // Discards, such as those of mkfs, punch holes that `ensureVolume` must allocate again.
  for (const volume of contents.volumes) {
    total += Math.max(0, volume.sizeBytes - volume.allocatedBytes)
  }

  // Each block that a volume shares with a snapshot needs a new block when it is rewritten.
  for (const snapshot of contents.snapshots) {
    if (snapshot.method === 'Reflink') total += snapshot.allocatedBytes
  }

  return total
}

/** Warnings for the administrator about drawbacks of the file system that holds the pool. */
function warningsFor(
  pool: PoolConfig,
  filesystem: string,
  capabilities: PoolCapabilities,
): string[] {
  const warnings: string[] = []
  if (filesystem === 'tmpfs' || filesystem === 'ramfs') {
    warnings.push(`${pool.path} is on ${filesystem}: a reboot destroys every volume`)
  }

  if (filesystem === 'btrfs' && pool.kind === 'FILE') {
    warnings.push('btrfs is copy-on-write: a write can fail for lack of space')
  }

  if (!capabilities.supportsDirectIo) {
    warnings.push(`${filesystem} has no direct I/O: data is cached twice`)
  }

  return warnings
}

/** Probes the file system's features once per pool. They do not change while it is mounted. */
export async function readCapabilities(
  context: FileContext,
  directory: PoolDirectory,
): Promise<PoolCapabilities> {
  const cached = context.capabilities.get(directory.root)
  const capabilities = cached ?? probeCapabilities(directory.incoming)
  context.capabilities.set(directory.root, capabilities)

  try {
    return await capabilities
  } catch (error) {
    context.capabilities.delete(directory.root)

    // A full or read-only pool must still be listed, so assume values that promise no reflinks and
    // cause no direct I/O warning. The next call probes again.
    if (UNWRITABLE_ERRNOS.includes(errnoOf(error) ?? '')) {
      return { supportsReflink: false, supportsDirectIo: true }
    }

    throw error
  }
}

const UNWRITABLE_ERRNOS = ['ENOSPC', 'EDQUOT', 'EROFS', 'EIO']

/** Tests for reflink and direct I/O support by trying both on a temporary file in `directory`. */
async function probeCapabilities(directory: string): Promise<PoolCapabilities> {
  const source = join(directory, `${PROBE_PREFIX}source`)
  const clone = join(directory, `${PROBE_PREFIX}clone`)
  try {
    await (await open(source, 'w', 0o600)).close()
    return {
      supportsReflink: await isSupported(copyFile(source, clone, constants.COPYFILE_FICLONE_FORCE)),
      supportsDirectIo: await isSupported(
        open(source, constants.O_RDWR | constants.O_DIRECT).then((direct) => direct.close()),
      ),
    }
  } finally {
    await ifExists(unlink(source))
    await ifExists(unlink(clone))
  }
}

const UNSUPPORTED_ERRNOS = ['ENOTSUP', 'EOPNOTSUPP', 'EINVAL', 'ENOSYS', 'EXDEV', 'ENOTTY']

/**
 * Returns true if a file operation succeeds, and false if it fails as unsupported. Rethrows other
 * errors.
 */
async function isSupported(attempt: Promise<unknown>): Promise<boolean> {
  try {
    await attempt
    return true
  } catch (error) {
    if (UNSUPPORTED_ERRNOS.includes(errnoOf(error) ?? '')) return false
    throw error
  }
}
