/** Detects pool paths that are lost together with the agent's container. */
import { readFile, realpath, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ifExists } from '../errno.ts'
import { parseMountinfo } from '../mounts.ts'

/**
 * Whether files at `path` would be lost when the agent's container is replaced. Always false for an
 * agent that runs directly on the host. The path need not exist yet.
 */
export async function isEphemeral(path: string, stateDirectory: string): Promise<boolean> {
  const isContainer = process.env.KEELSON_CONTAINER === '1'
  const runsOnHostRoot = !isContainer && !(await hasOwnRoot())
  if (runsOnHostRoot) return false

  const mountinfo = await readFile('/proc/self/mountinfo', 'utf8')
  if (!isContainer) {
    // The agent has its own root directory, which may be a plain chroot. If the agent keeps even
    // its state there, a pool in the same place lasts as long as the node does.
    const isStateInChroot = isOnEphemeralMount(mountinfo, await nearestExisting(stateDirectory))
    if (isStateInChroot) return false
  }

  return isOnEphemeralMount(mountinfo, await nearestExisting(path))
}

/** Whether a path is on a container's root file system, in memory, or in an emptyDir volume. */
export function isOnEphemeralMount(mountinfo: string, path: string): boolean {
  // A path that is below no other mount point is on the container's root file system.
  if (path === '/') return true

  // Walk up to the nearest mount point. Of several mounts at one path, the last is the visible one.
  const line = mountinfo.split('\n').findLast((entry) => parseMountinfo(entry)?.mountPoint === path)
  if (line === undefined) return isOnEphemeralMount(mountinfo, dirname(path))
  return / - (dev)?tmpfs |\/kubernetes\.io~empty-dir\//.test(line)
}

/**
 * Whether the agent's root directory differs from that of process 1, as in a chroot or a container.
 */
async function hasOwnRoot(): Promise<boolean> {
  const ownRoot = await stat('/')

  // If the root of process 1 is unreadable, assume that it is the same.
  const initRoot = await stat('/proc/1/root').catch(() => ownRoot)
  return ownRoot.dev !== initRoot.dev || ownRoot.ino !== initRoot.ino
}

/** The real path of `path`, or of its nearest existing ancestor if it does not exist. */
async function nearestExisting(path: string): Promise<string> {
  return (await ifExists(realpath(path))) ?? nearestExisting(dirname(path))
}
