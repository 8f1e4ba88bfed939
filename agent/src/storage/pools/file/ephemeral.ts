/** Detects pool paths that are lost together with the agent's container. */
import { readFile, realpath, stat } from 'node:fs/promises'
import { dirname } from 'node:path'
import { ifExists } from '../errno.ts'
import { parseMountinfo } from '../mounts.ts'

/** Whether `path` would be lost with the agent's container. The path need not exist yet. */
export async function isEphemeral(path: string, stateDirectory: string): Promise<boolean> {
  const isContainer = process.env.KEELSON_CONTAINER === '1'
  if (!isContainer && !(await hasOwnRoot())) return false

  const mountinfo = await readFile('/proc/self/mountinfo', 'utf8')
  // In a chroot that also holds the agent's state, a pool lasts as long as the node does.
  if (!isContainer && isOnEphemeralMount(mountinfo, await nearestExisting(stateDirectory))) {
    return false
  }

  return isOnEphemeralMount(mountinfo, await nearestExisting(path))
}

/** Whether a path is on a container's root file system, in memory, or in an emptyDir volume. */
export function isOnEphemeralMount(mountinfo: string, path: string): boolean {
  if (path === '/') return true

  const line = mountinfo.split('\n').findLast((entry) => parseMountinfo(entry)?.mountPoint === path)
  if (line === undefined) return isOnEphemeralMount(mountinfo, dirname(path))
  return / - (dev)?tmpfs |\/kubernetes\.io~empty-dir\//.test(line)
}

async function hasOwnRoot(): Promise<boolean> {
  const ownRoot = await stat('/')
  const initRoot = await stat('/proc/1/root').catch(() => ownRoot)
  return ownRoot.dev !== initRoot.dev || ownRoot.ino !== initRoot.ino
}

async function nearestExisting(path: string): Promise<string> {
  return (await ifExists(realpath(path))) ?? nearestExisting(dirname(path))
}
