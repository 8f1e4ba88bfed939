/** Reads the node's processes from /proc. Any of them can exit between two reads. */
import { readdir, readFile } from 'node:fs/promises'

export async function listPids(proc = '/proc'): Promise<number[]> {
  return (await readdir(proc)).map(Number).filter(Number.isInteger)
}

/** A file below /proc/PID; empty if the process has exited. */
export function readProcessFile(pid: number, file: string): Promise<string> {
  return readFile(`/proc/${pid}/${file}`, 'utf8').catch(() => '')
}

/** A process's open file descriptors; none if it has exited. */
export function listDescriptors(pid: number): Promise<string[]> {
  return readdir(`/proc/${pid}/fd`).catch(() => [])
}

/** Matches the name, because reading the command line of a process that hangs in I/O can block. */
export async function* findProcesses(name: RegExp): AsyncGenerator<number> {
  for (const pid of await listPids()) {
    if (name.test((await readProcessFile(pid, 'comm')).trim())) yield pid
  }
}

export { isKvmFault, runTestGuest } from './kvm-probe.ts'
export * from './own-command.ts'
