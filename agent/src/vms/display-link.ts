/** Gives a VM's VNC socket, whose path libvirt chooses at each start, a fixed name. */

import { rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { exists } from '@keelson/shared/exec'
import type { VmPlanInput } from './plan-context.ts'
import { findQemuProcess } from './process.ts'

/**
 * Maintains the symlink "<uid>.vnc" in the console directory, which points at the VM's VNC socket.
 * Removes the symlink if the VM has no such socket.
 */
export async function linkDisplay(
  { host, observed, uid }: VmPlanInput,
  sysroot: string,
): Promise<void> {
  const link = join(host.consoleDirectory, `${uid}.vnc`)

  // Only domains that Keelson manages have metadata.
  const socket = observed?.metadata && observed.displaySocket

  // Keep a symlink that still works.
  if (socket && (await exists(link))) return

  await rm(link, { force: true })
  if (!socket) return

  const path = join(sysroot, socket)
  if (await exists(path)) return symlink(path, link)

  // The socket is in libvirt's own mount namespace, so link to it through QEMU's /proc/PID/root.
  const pid = await findQemuProcess(uid, sysroot)
  if (pid !== undefined) await symlink(join(sysroot, 'proc', String(pid), 'root', socket), link)
}
