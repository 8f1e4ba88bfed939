/** Debian packages with the tools that the suites of this machine start. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'

/** Tests that start agents on loop devices. */
const LOOPS = [
  ...['agent', 'shared/src/exec', 'test/e2e', 'test/kubernetes', 'test/machines'],
  ...['test/package', 'test/torture'],
]

/** Where guests run, and what they ask. */
const GUESTS = ['agent/src/machines', 'agent/src/metadata', 'test/machines', 'test/bench/machines']

/** A tool, the package that brings it, and the beginnings of the paths of what starts it. */
const TOOLS = [
  ['losetup', 'mount', LOOPS],
  ['lsblk', 'util-linux', LOOPS],
  ['mkfs.ext4', 'e2fsprogs', ['agent', 'test/e2e', 'test/kubernetes', 'coordinator/src/store']],
  ['mkfs.xfs', 'xfsprogs', ['agent', 'coordinator/src/store', 'test/kubernetes']],
  ['drbdadm', 'drbd-utils', ['agent/src/drbd', 'test/lab/drbd']],
  ['faketime', 'faketime', ['test/chaos']],
  [
    ...(['ovs-vswitchd', 'openvswitch-switch'] as const),
    ['agent/src/bridges', 'agent/src/networks', 'agent/src/ovsdb', ...GUESTS],
  ],
  ['ovn-northd', 'ovn-central', ['agent/src/networks', 'agent/src/metadata']],
  ['ovn-controller', 'ovn-host', ['agent/src/networks', 'agent/src/metadata']],
  ['iperf3', 'iperf3', ['test/bench/networks']],
  // Hosts of the lab boot with it, where no libraries are.
  ['busybox', 'busybox-static', ['agent/src/networks', ...GUESTS]],
  ['ethtool', 'ethtool', ['agent/src/bridges', 'agent/src/networks', ...GUESTS]],
  ['libvirtd', 'libvirt-daemon', GUESTS],
  ['virsh', 'libvirt-clients', GUESTS],
  ['qemu-system-x86_64', 'qemu-system-x86', GUESTS],
  ['qemu-img', 'qemu-utils', ['agent/src/images', ...GUESTS]],
  ['swtpm_setup', 'swtpm-tools', ['agent/src/machines']],
  ['syslinux', 'syslinux', GUESTS],
  ['etcd', 'etcd-server', ['coordinator', 'test/chaos', 'test/e2e', 'test/kubernetes']],
  ['chromium', 'chromium', ['test/console']],
  ['promtool', 'prometheus', ['coordinator/src/metrics', 'test/console']],
  ['sshd', 'openssh-server', ['shared/src/exec', 'test/e2e', 'test/lab']],
] as const

/** Installs the missing tools that `paths` of tests need; raises when that takes root. */
export function installTools(paths: readonly string[]): void {
  const directories = `${process.env.PATH}:/usr/sbin:/sbin`.split(':')
  const missing = TOOLS.filter(
    ([tool, , users]) =>
      paths.some((path) => users.some((user) => path.startsWith(user))) &&
      !directories.some((directory) => existsSync(`${directory}/${tool}`)),
  ).map(([, name]) => name)
  if (missing.length === 0) return
  if (process.getuid?.() !== 0)
    throw new Error(`the suites need ${missing.join(', ')}, and root to install them`)
  const env = { ...process.env, DEBIAN_FRONTEND: 'noninteractive' }
  const apt = (...args: string[]) =>
    execFileSync('apt-get', [...args, '-qq'], { env, stdio: ['ignore', 'ignore', 'inherit'] })
  apt('update')
  apt('install', '--no-install-recommends', ...missing)
}
