/** Installs and configures the Debian software that a server's role needs. */
import { open } from 'node:fs/promises'
import { resolve } from 'node:path'
import type { RemoteHost } from '@keelson/shared/exec'
import { unreadableFileError, usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import { CONTROL_PLANE_PACKAGES } from '../control-plane/index.ts'
import { checkNextKernel, ensurePackages } from '../host/index.ts'
import type { Server } from './connect.ts'
import type { DrbdChoice } from './drbd-source.ts'
import { removeHostNat } from './host-nat.ts'
import { installDrbd } from './install-drbd.ts'
import { OVS_DROP_IN, ovsStartDelay } from './ovs-start.ts'
import type { Planned } from './plan-server.ts'
import { RECORD_FILE, type Role } from './record.ts'

const BASE = ['ca-certificates', 'drbd-utils', 'iproute2', 'kmod', 'nftables', 'wireguard-tools']
const STORAGE = [
  'e2fsprogs',
  'lvm2',
  'restic',
  'smartmontools',
  'thin-provisioning-tools',
  'xfsprogs',
]

const VMS = ['libvirt-clients', 'libvirt-daemon-system', 'ovmf', 'qemu-system-x86', 'swtpm-tools']
const IMAGES = ['qemu-utils', 'xz-utils', 'zstd']
const NETWORKS = ['bird2', 'ethtool', 'openvswitch-switch', 'ovn-central', 'ovn-host']

/**
 * Open vSwitch must release a bridged management interface at boot, or the server is unreachable
 * without its agent. LVM must not activate the volume groups inside guests' disks. On a plain
 * `reboot`, libvirt would otherwise wait up to five minutes for each guest in turn.
 */
const CONFIGURE = `set -e
  grep -qs '^[^#]*--delete-transient-ports' /etc/default/openvswitch-switch || {
    options=$(. /etc/default/openvswitch-switch; echo "$OVS_CTL_OPTS")
    printf '\\nOVS_CTL_OPTS="%s --delete-transient-ports"\\n' "$options" >>/etc/default/openvswitch-switch
  }
  lvmconfig devices/global_filter >/dev/null 2>&1 ||
    echo 'devices { global_filter = [ "r|^/dev/drbd.*|", "r|^/dev/zd.*|", "r|^/dev/loop.*|" ] }' >>/etc/lvm/lvmlocal.conf
  grep -qs '^PARALLEL_SHUTDOWN=' /etc/default/libvirt-guests ||
    printf '\\nPARALLEL_SHUTDOWN=1000\\n' >>/etc/default/libvirt-guests
  systemctl start libvirtd openvswitch-switch`

function packagesOf(role: Role): string[] {
  return [
    ...BASE,
    ...(role === 'node' ? [] : CONTROL_PLANE_PACKAGES),
    ...(role === 'witness' ? [] : [...STORAGE, ...VMS, ...IMAGES, ...NETWORKS]),
  ]
}

/** The absolute paths of package files. Raises INVALID_ARGUMENT for other files. */
export async function findPackageFiles(
  { terminal }: Session,
  files: readonly string[],
): Promise<string[]> {
  const paths = files.map((file) => resolve(terminal.directory, file))
  for (const path of paths) {
    const start = Buffer.alloc(21)
    try {
      await using file = await open(path)
      await file.read(start)
    } catch (cause) {
      throw unreadableFileError(path, cause)
    }

    if (start.toString() !== '!<arch>\ndebian-binary') {
      throw usageError(`${path} is not a Debian package`)
    }
  }

  return paths
}

/** Installs what is missing. A complete node that becomes a coordinator gets only packages. */
export async function installSoftware(
  { progress }: Session,
  server: Planned<Server>,
  drbd: DrbdChoice,
): Promise<void> {
  const { host, plan, survey } = server
  progress.note('installing packages')
  await ensurePackages(host, packagesOf(plan.role), progress.show)
  if (survey.record?.isComplete) return

  if (plan.role !== 'witness') {
    await host.run(CONFIGURE)
    await ovsStartDelay.apply(host)
  }

  progress.note('setting up DRBD')
  await installDrbd(host, server, drbd, progress.show)

  const problem = await checkNextKernel(host)
  if (problem) progress.warn(`${server.name}: ${problem}`)
}

/** Removes the NAT and the record of a setup. Debian packages stay installed. */
export async function removeSetup(host: RemoteHost): Promise<void> {
  await removeHostNat(host)
  await host.run(`rm -f ${OVS_DROP_IN} ${RECORD_FILE}; rmdir /etc/keelson 2>/dev/null || true`)
}
