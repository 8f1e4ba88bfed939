/** Checks that the kubelet will see the agent's mounts. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { findProcesses, readProcessFile } from '../../processes/index.ts'
import { parseMountinfo } from '../pools/index.ts'

/**
 * Throws FAILED_PRECONDITION if a mount at `target` would propagate to the mount namespace of
 * neither PID 1 nor the kubelet. A pod would then see the bare directory instead of its volume, and
 * lose the data that it writes there.
 */
export async function requireSharedMounts(target: string): Promise<void> {
  const ownTable = await readFile('/proc/self/mountinfo', 'utf8')
  if (propagates(target, ownTable, await readProcessFile(1, 'mountinfo'))) return

  // The kubelet may see the mount although PID 1 does not, as when it shares the agent's namespace.
  // If no kubelet runs, the CSI client is another program, which cannot be checked.
  const kubeletTables = await readKubeletMounts()
  if (
    kubeletTables.length === 0 ||
    kubeletTables.some((table) => propagates(target, ownTable, table))
  ) {
    return
  }

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `the kubelet would not see a volume at ${target}, because the agent's mounts are private; ` +
      'run keelson-agent without settings such as PrivateTmp=, or with Bidirectional propagation',
  )
}

async function readKubeletMounts(): Promise<string[]> {
  const tables: string[] = []
  for await (const pid of findProcesses(/^kubelet$/)) {
    tables.push(await readProcessFile(pid, 'mountinfo'))
  }

  return tables
}

/**
 * Whether a new mount at `target` would appear in another process's mount namespace. The tables are
 * the contents of `/proc/PID/mountinfo` for the agent and for that process.
 */
function propagates(target: string, ownTable: string, otherTable: string): boolean {
  const mounts = ownTable
    .split('\n')
    .map((line) => ({ line, path: parseMountinfo(line)?.mountPoint ?? '' }))

  // The innermost mount that contains `target` determines the propagation.
  const parent = mounts
    .filter(({ path }) => path !== '' && target.startsWith(join(path, '/')))
    .sort((a, b) => a.path.length - b.path.length)
    .at(-1)
  // In a chroot, the table lacks the root mount. Propagation is then unknown, and assumed to work.
  if (!parent) return true

  // The other process sees the new mount if it is in the same namespace (it has the parent's mount
  // ID), or if one of its mounts is in the parent's shared peer group.
  const [mountId] = parent.line.split(' ')
  const peerGroup = / shared:(\d+) /.exec(parent.line)?.[1]
  return otherTable.split('\n').some((line) => {
    const isSameMount = line.startsWith(`${mountId} `)
    return isSameMount || (peerGroup && line.includes(` shared:${peerGroup} `))
  })
}
