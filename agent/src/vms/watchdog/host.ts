/** The watchdog's access to a real node: its clock, the lease file and the QEMU processes. */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { listPids } from '../../processes/index.ts'
import type { Lease } from './watchdog.ts'

/** The lease's name in the runtime directory of the VMs, which a reboot empties. */
export const LEASE_FILE = 'watchdog.json'

/** What self-fencing needs from a node. */
export interface FencingHost {
  /** Monotonic milliseconds, the same for all processes of the node. */
  now(): number
  /** Hands the lease to the watchdog service. Throws if it cannot. */
  publish(lease: Lease): void
  /** Kills the guests, and returns the UIDs of those that had a process. */
  kill(uids: readonly string[]): Promise<readonly string[]>
}

/**
 * Gives self-fencing its access to a real node: the monotonic clock, atomic writes of the lease
 * file that the watchdog service reads, and killing QEMU processes.
 */
export function createFencingHost(leasePath: string, sysroot: string): FencingHost {
  return {
    now: () => Number(process.hrtime.bigint() / 1_000_000n),
    // Synchronous, because I/O on suspended volumes can occupy the whole thread pool.
    publish(lease) {
      // An empty lease is written only to replace an earlier one, which may still list VMs.
      if (lease.vms.length === 0 && !existsSync(leasePath)) return

      mkdirSync(dirname(leasePath), { recursive: true, mode: 0o700 })
      writeFileSync(`${leasePath}.new`, JSON.stringify(lease), { mode: 0o600 })
      renameSync(`${leasePath}.new`, leasePath)
    },
    kill: (uids) => killGuests(uids, join(sysroot, 'proc')),
  }
}

/** Undefined if the file is missing or unreadable. */
export function readLeaseFile(path: string): Lease | undefined {
  try {
    return JSON.parse(readFileSync(path, 'utf8'))
  } catch {
    return undefined
  }
}

/**
 * Sends SIGKILL to the QEMU processes of these VMs, and returns the UIDs of those that had one. It
 * bypasses libvirt, because suspended disks can block every libvirt call about the VM.
 */
async function killGuests(uids: readonly string[], proc: string): Promise<readonly string[]> {
  const pids = await listPids(proc)

  /** Kills the process if it is the QEMU of a VM in `uids`, and returns the matching UIDs. */
  async function killIfListed(pid: number): Promise<readonly string[]> {
    // Check the name first: reading the command line of a process that hangs in I/O can block.
    if (!/^(qemu|kvm)/.test(readFileSync(`${proc}/${pid}/comm`, 'utf8'))) return []

    const commandLine = await readFile(`${proc}/${pid}/cmdline`, 'utf8')
    const matches = uids.filter((uid) => commandLine.includes(`\0guest=${uid},`))
    if (matches.length > 0) process.kill(pid, 'SIGKILL')
    return matches
  }

  const killed = await Promise.all(pids.map((pid) => killIfListed(pid).catch(ignoreExited)))
  return killed.flat()
}

function ignoreExited(error: NodeJS.ErrnoException): readonly string[] {
  if (error.code === 'ENOENT' || error.code === 'ESRCH') return []
  throw error
}
