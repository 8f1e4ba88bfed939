/** Checks that the kubelet will see the agent's mounts. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { findProcesses, readProcessFile } from '../../processes/index.ts'
import { parseMountinfo } from '../pools/index.ts'

/**
 * Raises FAILED_PRECONDITION if a mount at `target` would reach neither init nor the running
 * kubelet. A pod would then write to the directory below the mount, and lose that data.
 */
export async function requireSharedMounts(target: string): Promise<void> {
  const ownTable = await readFile('/proc/self/mountinfo', 'utf8')
  if (propagates(target, ownTable, await readProcessFile(1, 'mountinfo'))) return

  // The caller may share the agent's namespace, or be another program than a kubelet.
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

/** Whether a new mount at `target` would appear in the namespace of the other mount table. */
function propagates(target: string, ownTable: string, otherTable: string): boolean {
  const mounts = ownTable
    .split('\n')
    .map((line) => ({ line, path: parseMountinfo(line)?.mountPoint ?? '' }))

  const parent = mounts
    .filter(({ path }) => path !== '' && target.startsWith(join(path, '/')))
    .sort((a, b) => a.path.length - b.path.length)
    .at(-1)
  // In a chroot, the table lacks the mount of the root directory.
  if (!parent) return true

  // Two tables have the same mount ID only if they are of the same namespace.
  const [id] = parent.line.split(' ')
  const peerGroup = / shared:(\d+) /.exec(parent.line)?.[1]
  return otherTable
    .split('\n')
    .some(
      (line) => line.startsWith(`${id} `) || (peerGroup && line.includes(` shared:${peerGroup} `)),
    )
}
