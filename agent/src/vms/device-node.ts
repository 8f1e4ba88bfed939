/** Removes leftover device nodes from the private /dev of a QEMU process. */
import { lstat, realpath, stat, unlink } from 'node:fs/promises'
import { join } from 'node:path'
import { findQemuProcess } from './process.ts'

/**
 * libvirt counts the uses of a device in an attribute of its node. It cannot count down once the
 * volume's link is gone, as after a cancelled copy, and then refuses the next volume that gets this
 * device number. Call this before QEMU opens `link`; libvirt creates the node again.
 */
export async function removeStaleNode(uid: string, link: string, sysroot: string): Promise<void> {
  const [pid, device] = await Promise.all([findQemuProcess(uid, sysroot), realpath(link)])
  if (pid === undefined) return

  const path = join(sysroot, `proc/${pid}/root`, device)

  // An agent that may not look into the process must still attach disks.
  const [own, ofQemu] = await Promise.all([stat(device), lstat(path).catch(() => undefined)])
  // Without a mount namespace, both are the host's node.
  if (ofQemu?.isBlockDevice() && ofQemu.dev !== own.dev) await unlink(path)
}
