/** Removes leftover device nodes from the private /dev of a QEMU process. */
import { lstat, realpath, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { findQemuProcess } from './process.ts'

/**
 * Deletes a leftover device node from QEMU's private /dev, for the device that the volume symlink
 * `link` points to. Call this before QEMU opens `link`; libvirt then recreates the device node.
 *
 * libvirt keeps a reference count in an attribute of each device node. It cannot decrement the
 * count once a volume's symlink is gone, as after a cancelled copy, and would then refuse the next
 * volume that gets the same device number.
 */
export async function removeStaleNode(uid: string, link: string, sysroot: string): Promise<void> {
  const [pid, device] = await Promise.all([findQemuProcess(uid, sysroot), realpath(link)])
  if (pid === undefined) return

  const path = join(sysroot, `proc/${pid}/root`, device)

  // An agent without access to QEMU's root directory must still be able to attach disks.
  const [hostFile, qemuFile] = await Promise.all([stat(device), lstat(path).catch(() => undefined)])
  // If QEMU has no mount namespace, both paths are the host's device node, which must stay.
  const isInPrivateDev = qemuFile?.isBlockDevice() && qemuFile.dev !== hostFile.dev
  if (isInPrivateDev) await unlink(path)
}
