/** Finds a VM's QEMU process. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { listPids } from '../processes/index.ts'

/** The PID of the VM's QEMU; undefined if it is not running. */
export async function findQemuProcess(uid: string, sysroot: string): Promise<number | undefined> {
  const pids = await listPids(join(sysroot, 'proc'))
  for (const pid of pids) {
    if (await isVmProcess(uid, pid, sysroot).catch(() => false)) return pid
  }

  return undefined
}

/**
 * Whether the process with this PID is the VM's QEMU; false once it starts exiting. Throws if its
 * command line cannot be read for any reason other than its exit.
 */
export async function isVmProcess(uid: string, pid: number, sysroot: string): Promise<boolean> {
  const file = join(sysroot, 'proc', String(pid), 'cmdline')
  const commandLine = await readFile(file, 'utf8').catch((error) => {
    if (error.code === 'ENOENT' || error.code === 'ESRCH') return ''
    throw error
  })

  return commandLine.includes(`\0guest=${uid},`)
}
