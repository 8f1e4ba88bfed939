/**
 * Locates external tools. A missing tool is the most common problem on a new node, so the error
 * names the package to install.
 */
import { access, constants } from 'node:fs/promises'
import { isAbsolute, join } from 'node:path'
import { KeelsonError } from '../errors/index.ts'

const PACKAGES: Readonly<Record<string, readonly string[]>> = {
  bird2: ['bird'],
  clevis: ['clevis'],
  'clevis-tpm2': ['clevis-encrypt-tpm2'],
  coreutils: ['chmod', 'cp', 'dd', 'sync', 'tee', 'timeout', 'true'],
  'cryptsetup-bin': ['cryptsetup'],
  dmsetup: ['dmsetup'],
  'drbd-utils': ['drbdadm', 'drbdmeta', 'drbdsetup'],
  e2fsprogs: ['filefrag', 'mkfs.ext4', 'resize2fs'],
  ethtool: ['ethtool'],
  gzip: ['gzip'],
  'fence-agents': ['fence_ipmilan'],
  ipmitool: ['ipmitool'],
  iproute2: ['ip', 'ss', 'tc'],
  kmod: ['modprobe'],
  ledmon: ['ledctl'],
  'libvirt-clients': ['virsh'],
  lldpd: ['lldpcli'],
  lvm2: [
    'lvm',
    'lvmconfig',
    'lvchange',
    'lvcreate',
    'lvextend',
    'lvremove',
    'lvrename',
    'pvremove',
    'vgchange',
    'vgcreate',
    'vgextend',
    'vgremove',
  ],
  mount: ['losetup', 'mount', 'umount'],
  nftables: ['nft'],
  'openvswitch-common': ['ovsdb-tool'],
  'openvswitch-switch': ['ovs-appctl', 'ovs-vsctl', 'ovs-vswitchd'],
  'ovn-central': ['ovn-nbctl', 'ovn-northd'],
  'ovn-host': ['ovn-controller'],
  'qemu-utils': ['qemu-img'],
  guestfish: ['guestfish'],
  restic: ['restic'],
  supermin: ['supermin'],
  smartmontools: ['smartctl'],
  'swtpm-tools': ['swtpm_setup'],
  systemd: ['systemctl', 'systemd-notify'],
  'thin-provisioning-tools': ['thin_check', 'thin_delta', 'thin_dump', 'thin_repair'],
  udev: ['udevadm'],
  'util-linux': [
    'blkdiscard',
    'blkid',
    'blockdev',
    'dmesg',
    'fallocate',
    'flock',
    'fsfreeze',
    'lsblk',
    'nsenter',
    'prlimit',
    'setpriv',
    'setsid',
    'taskset',
    'unshare',
    'wipefs',
  ],
  'wireguard-tools': ['wg'],
  xfsprogs: ['mkfs.xfs', 'xfs_db', 'xfs_growfs'],
  'xz-utils': ['xz'],
  'zfsutils-linux': ['/lib/udev/zvol_id', 'zfs', 'zpool', 'zstream'],
  zstd: ['zstd'],
}

/** The Debian package of each tool. */
export const PACKAGE_OF: ReadonlyMap<string, string> = new Map(
  Object.entries(PACKAGES).flatMap(([name, tools]) => tools.map((tool) => [tool, name] as const)),
)

/** PATH for tools: the process's own, then the directories of system tools that users lack. */
export function toolPath(): string {
  const own = process.env.PATH?.split(':').filter(isAbsolute) ?? []
  const system = ['/usr/local/sbin', '/usr/local/bin', '/usr/sbin', '/usr/bin', '/sbin', '/bin']
  return [...new Set([...own, ...system])].join(':')
}

/** Absolute path of an executable, or undefined. */
export async function findTool(file: string): Promise<string | undefined> {
  const candidates = isAbsolute(file)
    ? [file]
    : toolPath()
        .split(':')
        .map((directory) => join(directory, file))

  for (const candidate of candidates) {
    const found = await access(candidate, constants.X_OK).then(
      () => true,
      () => false,
    )
    if (found) return candidate
  }

  return undefined
}

/** Absolute path of a tool; raises FAILED_PRECONDITION that names the Debian package to install. */
export async function requireTool(file: string): Promise<string> {
  const path = await findTool(file)
  if (path === undefined) throw missingTool(file)
  return path
}

/** The error of a tool that is not there, with the fix where it is known. */
export function missingTool(file: string): KeelsonError {
  const debianPackage = PACKAGE_OF.get(file)
  const hint = debianPackage === undefined ? '' : ` (Debian package ${debianPackage})`
  return new KeelsonError('FAILED_PRECONDITION', `${file} is not installed${hint}`)
}
