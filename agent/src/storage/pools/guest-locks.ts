/**
 * Finds a QEMU that expects to be the only writer of a device. QEMU locks its disks, but each pod
 * has its own device nodes, so the locks of two pods never conflict.
 */
import { stat } from 'node:fs/promises'
import { findProcesses, listDescriptors, readProcessFile } from '../../processes/index.ts'

/** QEMU locks byte 101 of a disk that it may write to, and byte 201 to exclude other writers. */
const EXCLUSIVE_WRITE_BYTES = [101, 201]
const LOCKED_RANGE = /^lock:.* (\d+) (\d+)$/gm

/** Returns the PID of a QEMU that holds an exclusive write lock on the device, if any. */
export async function findExclusiveWriter(device: string): Promise<number | undefined> {
  const { rdev } = await stat(device)
  for await (const pid of findProcesses(/^qemu/)) {
    for (const fd of await listDescriptors(pid)) {
      if (!isExclusiveWrite(await readProcessFile(pid, `fdinfo/${fd}`))) continue

      const file = await stat(`/proc/${pid}/fd/${fd}`).catch(() => undefined)
      if (file?.isBlockDevice() && file.rdev === rdev) return pid
    }
  }

  return undefined
}

/**
 * Whether a file descriptor's /proc fdinfo text shows both byte-range locks that QEMU takes as a
 * disk's only writer: one byte means "I write", and the other "no other process may write".
 */
function isExclusiveWrite(fdinfo: string): boolean {
  const ranges = [...fdinfo.matchAll(LOCKED_RANGE)]
  return EXCLUSIVE_WRITE_BYTES.every((byte) =>
    ranges.some(([, first, last]) => Number(first) <= byte && byte <= Number(last)),
  )
}
