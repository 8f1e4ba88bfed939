/** Watches the file system of the agent's data directory, without which it can obey nothing. */
import { statfs } from 'node:fs/promises'
import { errorChain, isCode } from '@keelson/shared/errors'
import { formatSize, type SystemDiskProblem } from '@keelson/shared/model'

const MIB = 1024 ** 2
/** Each limit is the smaller of a size and a share of the file system. */
const FULL = { bytes: 32 * MIB, share: 0.01 }
const LOW = { bytes: 5 * 1024 * MIB, share: 0.1 }
/** A problem ends this far above its limit, because each change makes the agent reconnect. */
const RECOVERED = 1.25

/** The space on a file system. */
export interface DiskSpace {
  readonly path: string
  readonly freeBytes: number
  readonly totalBytes: number
}

/** The blocks that are reserved for root do not count, because etcd and QEMU cannot use them. */
export async function readDiskSpace(path: string): Promise<DiskSpace> {
  const { bavail, blocks, bsize } = await statfs(path)
  return { path, freeBytes: bavail * bsize, totalBytes: blocks * bsize }
}

export interface SystemDisk {
  /** Its message has no current figure, so it stays the same while the problem does. */
  problem(): SystemDiskProblem | undefined
  noteSpace(space: DiskSpace): void
  /** Passes on the result of a write. Its failure is a problem until the next write succeeds. */
  noteWrite(write: Promise<void>): Promise<void>
}

export function createSystemDisk(): SystemDisk {
  let shortage: SystemDiskProblem | undefined
  let failure: SystemDiskProblem | undefined

  return {
    problem: () => failure ?? shortage,
    noteSpace({ freeBytes, path, totalBytes }) {
      function below(limit: typeof FULL, wasBelow: boolean): string | undefined {
        const clearBytes = Math.min(limit.bytes, limit.share * totalBytes) * RECOVERED
        if (freeBytes >= (wasBelow ? clearBytes : clearBytes / RECOVERED)) return undefined
        return `the file system of ${path} has less than ${formatSize(Math.ceil(clearBytes))} free`
      }

      const full = below(FULL, shortage?.full === true)
      const message = full ?? below(LOW, shortage !== undefined)
      shortage = message === undefined ? undefined : { full: full !== undefined, message }
    },
    async noteWrite(write) {
      try {
        await write
        failure = undefined
      } catch (error) {
        // The ledger uses other codes for a desired state that it rejects.
        if (isCode(error, 'UNAVAILABLE')) failure = { full: true, message: describe(error) }
        throw error
      }
    },
  }
}

/** Leaves out the system call, which can differ between attempts. */
function describe(error: unknown): string {
  return errorChain(error).replace(/, \w+( '.*)?$/, '')
}
