/**
 * Stops the node's udev from probing volumes. Stock rules would activate a guest's LVM, assemble
 * its RAID and publish its labels in /dev/disk, which keeps the device busy and can write below
 * DRBD. The agent installs the rules itself, so they do not depend on how it was deployed.
 */
import { existsSync } from 'node:fs'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { type CommandRunner, writeFileDurably } from '@keelson/shared/exec'
import { ifExists } from './errno.ts'

/** After LVM has named the device (56), and before anything probes it (60). */
const FILE_NAME = '59-keelson.rules'
const UID = '????????-????-????-????-????????????'
const LOGICAL_VOLUMES = ['*volume', '*snap', 'cow', 'zero'].map((kind) => `${kind}.${UID}`)

const RULES = `# Written by keelson-agent: the content of a volume belongs to its guest, not to this node.
SUBSYSTEM!="block", GOTO="keelson_end"
ACTION=="remove", GOTO="keelson_end"
KERNEL=="dm-*", ENV{DM_LV_NAME}=="${LOGICAL_VOLUMES.join('|')}", GOTO="keelson_volume"
KERNEL=="loop*", ATTRS{loop/backing_file}=="*/volumes/*.${UID}.img*", GOTO="keelson_volume"
KERNEL!="zd*", GOTO="keelson_end"
# A zvol that cannot be identified is not probed either.
PROGRAM=="zvol_id $devnode", RESULT!="*/keelson/*.*", GOTO="keelson_end"

LABEL="keelson_volume"
ENV{UDEV_DISABLE_PERSISTENT_STORAGE_RULES_FLAG}="1"
ENV{DM_UDEV_DISABLE_DISK_RULES_FLAG}="1"
ENV{DM_UDEV_DISABLE_OTHER_RULES_FLAG}="1"
LABEL="keelson_end"
`

/**
 * Installs the udev rules that keep the node from probing the content of volumes, and reloads udev
 * if needed. `sysroot` is the node's root directory. Does nothing if udev is not running. A failure
 * to write the persistent copy of the rules is only passed to `warn`.
 */
export async function installUdevRules(
  runner: CommandRunner,
  sysroot: string,
  warn: (error: unknown) => void,
): Promise<void> {
  if (!existsSync(join(sysroot, 'run/udev/control'))) return

  // /run is writable on every node, and shared with an agent in a container.
  await writeRules(join(sysroot, 'run/udev/rules.d'))

  // A second copy in /etc survives a reboot, so it applies before the agent starts. It overrides
  // the copy in /run, so only a change to it needs a reload. An agent in a pod reaches the node's
  // /etc through the root of process 1.
  const needsReload = await writeRules(join(sysroot, 'proc/1/root/etc/udev/rules.d')).catch(
    (error: unknown) => {
      warn(error)

      // Reload anyway, because the copy in /run may have changed.
      return true
    },
  )

  // udevadm mistakes a pod in the node's PID namespace for a chroot, and would do nothing.
  const env = { SYSTEMD_IGNORE_CHROOT: '1' }
  if (needsReload) {
    await runner.run({ file: 'udevadm', args: ['control', '--reload'], env, timeoutMs: 30_000 })
  }
}

/**
 * Writes the udev rules file into `directory` unless it is up to date. Returns whether it wrote.
 */
async function writeRules(directory: string): Promise<boolean> {
  const path = join(directory, FILE_NAME)
  if ((await ifExists(readFile(path, 'utf8'))) === RULES) return false

  await mkdir(directory, { recursive: true })
  await writeFileDurably(path, RULES, { mode: 0o644 })
  return true
}
