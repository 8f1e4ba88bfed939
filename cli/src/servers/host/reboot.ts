/** Reboots or powers off a server over SSH, after checking its boot ID. */
import { isCode } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'

const BOOT_ID = '/proc/sys/kernel/random/boot_id'

/** A node's current boot ID, which its agent also reports to the coordinator. */
export async function readBootId(host: RemoteHost): Promise<string> {
  return (await host.run(`cat ${BOOT_ID}`)).trim()
}

/**
 * Reboots a node only if its boot ID is `bootId`. Otherwise it has already rebooted, or the address
 * now belongs to another server.
 */
export async function restartHost(
  host: RemoteHost,
  bootId: string,
  action: 'reboot' | 'poweroff' = 'reboot',
): Promise<void> {
  // What shuts down ends the shell, and the tool, too; that is no failure.
  const script = `
    trap '' TERM HUP
    read -r boot
    [ "$(cat ${BOOT_ID})" != "$boot" ] || systemctl ${action} || [ $? -ge 128 ]`

  try {
    await host.run(script, { input: `${bootId}\n` })
  } catch (error) {
    // The connection may end before the answer comes.
    if (!isCode(error, 'UNAVAILABLE')) throw error
  }
}
