/**
 * Confines the tools that parse untrusted images. They run as an unused user without capabilities,
 * in their own network and PID namespaces, and get their files as open descriptors.
 */
import { type Companion, requireTool } from '@keelson/shared/exec'

/** Debian reserves 65000 to 65533 and assigns none. Daemons share "nobody", so that is unsafe. */
export const SANDBOX_ID = 65_520

const MEMORY_BYTES = 2 ** 31
const BASE_TIMEOUT_MS = 600_000
const TIMEOUT_PER_GIB_MS = 120_000
const MAX_TIMEOUT_MS = 24 * 3_600_000

/**
 * Builds the command that runs a tool with resource limits and, if the agent is root, as an
 * unprivileged user without network access. Throws FAILED_PRECONDITION if the tool is not
 * installed.
 */
export async function sandboxCommand(tool: string, args: readonly string[]): Promise<Companion> {
  // --fsize=0 forbids writing regular files. Pipes and block devices stay writable.
  const limits = [`--as=${MEMORY_BYTES}`, '--fsize=0', '--core=0', '--']
  const namespaces = ['unshare', '--net', '--ipc', '--pid', '--fork', '--kill-child']
  const user = [`--reuid=${SANDBOX_ID}`, `--regid=${SANDBOX_ID}`, '--clear-groups']
  const privileges = ['--no-new-privs', '--inh-caps=-all', '--bounding-set=-all']

  // Changing the user clears the parent-death signal, so --pdeathsig sets it again.
  const confinement = [...namespaces, 'setpriv', ...user, ...privileges, '--pdeathsig=KILL']
  const isRoot = process.getuid?.() === 0
  return {
    file: 'prlimit',
    args: [...limits, ...(isRoot ? confinement : []), await requireTool(tool), ...args],
    // Each additional malloc arena would reserve 64 MiB of the limited address space.
    env: { MALLOC_ARENA_MAX: '2' },
  }
}

/** The time limit for one pass over this much data. */
export function timeLimitMs(sizeBytes: number): number {
  const scaledMs = Math.ceil(sizeBytes / 2 ** 30) * TIMEOUT_PER_GIB_MS
  return Math.min(MAX_TIMEOUT_MS, BASE_TIMEOUT_MS + scaledMs)
}
