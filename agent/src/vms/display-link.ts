/** Gives a VM's VNC socket, whose path libvirt chooses at each start, a fixed name. */

import { rm, symlink } from 'node:fs/promises'
import { join } from 'node:path'
import { exists } from '@keelson/shared/exec'
import type { VmPlanInput } from './plan-context.ts'
import { findQemuProcess } from './process.ts'

/** Points "<uid>.vnc" in the console directory at the socket, or removes it if there is none. */
export async function linkDisplay(
  { host, observed, uid }: VmPlanInput,
  sysroot: string,
): Promise<void> {
  const link = join(host.consoleDirectory, `${uid}.vnc`)
  const socket = observed?.metadata && observed.displaySocket
  if (socket && (await exists(link))) return

  await rm(link, { force: true })
  if (!socket) return

  const path = join(sysroot, socket)
  if (await exists(path)) return symlink(path, link)

  // libvirt is in another mount namespace than the agent.
  const pid = await findQemuProcess(uid, sysroot)
  if (pid !== undefined) await symlink(join(sysroot, 'proc', String(pid), 'root', socket), link)
}
