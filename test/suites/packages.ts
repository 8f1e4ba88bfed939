/** Debian packages with the tools that the suites start. */
import { execFileSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Tier } from './parts.ts'

const STDERR = 2

/** Runs the examples of the help and the manual. */
const EXAMPLES = 'test/docs/examples'
/** Runs the demo tutorial and the Python example. */
const WALKTHROUGHS = 'test/docs/walkthroughs'

/** A tool or absolute file path, its package, and path prefixes of the tests that need it. */
type Tool = readonly [tool: string, debianPackage: string, users: readonly string[]]

/** Tests that run agents or inspect processes. */
const AGENTS = ['agent', 'shared/src/exec', 'test/']
const BACKUPS = ['test/backups', 'test/bench/backups']
const BACKUP_FILES = ['test/machines/backup-files']
const IMPORTS = 'test/machines/import'
const FILE_SYSTEMS = ['agent', 'coordinator/src/store', 'test/kubernetes', ...BACKUPS]
/** Tests that boot guests. */
const GUESTS = ['agent/src/vms', 'test/machines', 'test/bench/machines']
const OVN = ['agent/src/networks/ovn', 'agent/src/vms/metadata', 'test/machines', 'test/networks']
const SWITCHES = ['agent/src/hardware', 'agent/src/networks', ...OVN, ...GUESTS]
const TRANSIT_BENCH = 'test/bench/transit'
/** Tests that send packets through WireGuard. */
const TUNNELS = ['test/networks', TRANSIT_BENCH]
/** Tests on the Kubernetes node with real pods. */
const PODS = ['test/kubernetes/node']
const POD_ISOLATION = 'test/kubernetes/pod-isolation'
const LINUX_BRIDGES = 'test/kubernetes/linux-bridges'
const TENANT_CLUSTER = 'test/kubernetes/operators/tenant-cluster'
const DKMS = 'test/lab/scenarios/dkms'
const TALOS_INIT = 'test/talos/init'
const TALOS_GUEST = 'test/talos/guest'

const COMMON_TOOLS: readonly Tool[] = [
  ['losetup', 'mount', AGENTS],
  ['lsblk', 'util-linux', AGENTS],
  ['ip', 'iproute2', AGENTS],
  ['pkill', 'procps', AGENTS],
  ['faketime', 'faketime', ['test/chaos', 'test/e2e/wrong-clock']],
  ['gpg', 'gnupg', [DKMS, 'cli/src/servers/setup/check-drbd']],
  ['mkfs.ext4', 'e2fsprogs', ['test/e2e', TENANT_CLUSTER, WALKTHROUGHS, ...FILE_SYSTEMS]],
  ['as', 'binutils', ['test/machines']],
  ['mkfs.xfs', 'xfsprogs', [TALOS_GUEST, ...FILE_SYSTEMS, 'test/machines']],
  ['drbdadm', 'drbd-utils', ['agent/src/storage/drbd', 'test/lab/drbd', TRANSIT_BENCH]],
  ['spin', 'spin', ['test/model']],
  ['gcc', 'gcc', ['test/model']],
  ['/usr/include/stdio.h', 'libc6-dev', ['test/model']],
  ['xz', 'xz-utils', ['agent/src/storage/images']],
  ['zstd', 'zstd', ['agent/src/storage/images']],
  [
    'qemu-img',
    'qemu-utils',
    [EXAMPLES, 'test/e2e/import-export', 'agent/src/storage', ...BACKUPS, ...GUESTS],
  ],
  [
    'etcd',
    'etcd-server',
    [
      'coordinator',
      'test/chaos',
      'test/docs/servers',
      'test/e2e',
      'test/kubernetes',
      'test/opentofu',
      'test/released',
      TALOS_GUEST,
    ],
  ],
  ['restic', 'restic', ['coordinator', 'test/']],
  ['protoc', 'protobuf-compiler', [WALKTHROUGHS]],
  ['grpc_python_plugin', 'protobuf-compiler-grpc', [WALKTHROUGHS]],
  ['/usr/include/google/protobuf/timestamp.proto', 'libprotobuf-dev', [WALKTHROUGHS]],
  ['/usr/lib/python3/dist-packages/grpc', 'python3-grpcio', [WALKTHROUGHS]],
  ['/usr/lib/python3/dist-packages/google/protobuf', 'python3-protobuf', [WALKTHROUGHS]],
  ['chromium', 'chromium', ['test/console', 'test/fencing/power']],
  ['promtool', 'prometheus', ['coordinator/src/telemetry/metrics', 'test/console/console']],
  ['ssh-keygen', 'openssh-client', ['cli/src/commands/cloud-init', EXAMPLES, 'test/docs/servers']],
  [
    'sshd',
    'openssh-server',
    ['cli/src/servers', 'shared/src/exec', EXAMPLES, 'test/e2e', 'test/lab', IMPORTS],
  ],
  ['sudo', 'sudo', ['cli/src/servers']],
  ['ss', 'iproute2', ['cli/src/servers']],
  ['nft', 'nftables', TUNNELS],
  ['socat', 'socat', TUNNELS],
  ['wg', 'wireguard-tools', TUNNELS],
  ['wireguard-go', 'wireguard-go', TUNNELS],
]

/** The first tier has pure tests in the same directories, and installs none of these. */
const INTEGRATION_TOOLS: readonly Tool[] = [
  ['/usr/bin/python3', 'python3', ['test/examples']],
  ['guestfish', 'guestfish', BACKUP_FILES],
  ['/usr/lib/x86_64-linux-gnu/guestfs/supermin.d/packages-xfs', 'libguestfs-xfs', BACKUP_FILES],
  ['/vmlinuz', 'linux-image-amd64', BACKUP_FILES],
  ['fence_ipmilan', 'fence-agents', ['test/fencing']],
  ['ipmi_sim', 'openipmi', ['test/fencing']],
  ['ipmitool', 'ipmitool', ['test/fencing']],
  [
    '/usr/share/doc/python3-venv',
    'python3-venv',
    ['test/fencing/sushy', 'test/lab/scenarios/api-tools'],
  ],
  ['/usr/libexec/tangd', 'tang', ['test/lab/scenarios/luks']],
  ['swtpm', 'swtpm', ['test/lab/scenarios/luks']],
  ['sfdisk', 'fdisk', [TALOS_GUEST, TENANT_CLUSTER, 'test/lab/scenarios/autoactivation']],
  ['etcdctl', 'etcd-client', ['test/lab/scenarios/talos-etcd']],
  ['strace', 'strace', ['test/networks/vm-ports']],
  ['systemd-nspawn', 'systemd-container', ['test/lab/containers']],
  ['socat', 'socat', ['test/kubernetes/operators/bundles', POD_ISOLATION, 'test/lab/uml']],
  ['socat', 'socat', ['test/lab/containers']],
  ['dpkg-scanpackages', 'dpkg-dev', [DKMS]],
  ['expect', 'expect', [DKMS]],
  ['gcc', 'gcc', ['test/lab/uml']],
  ['mksquashfs', 'squashfs-tools', ['test/lab/uml']],
  ['ovs-vswitchd', 'openvswitch-switch', SWITCHES],
  ['ovn-northd', 'ovn-central', OVN],
  ['ovn-controller', 'ovn-host', OVN],
  ['bird', 'bird2', ['test/networks']],
  ['/usr/lib/frr/bgpd', 'frr', ['test/networks']],
  ['iperf3', 'iperf3', ['test/bench/networks', TRANSIT_BENCH]],
  ['busybox', 'busybox-static', [TRANSIT_BENCH]],
  ['dmsetup', 'dmsetup', [TRANSIT_BENCH]],
  ['modprobe', 'kmod', [TRANSIT_BENCH]],
  ['openssl', 'openssl', [TRANSIT_BENCH]],
  // Guests boot with it, and have no libraries.
  [
    'busybox',
    'busybox-static',
    [TALOS_GUEST, ...SWITCHES, ...PODS, POD_ISOLATION, LINUX_BRIDGES, DKMS, 'test/lab/uml'],
  ],
  ['nft', 'nftables', [POD_ISOLATION, LINUX_BRIDGES]],
  ['ethtool', 'ethtool', SWITCHES],
  ['libvirtd', 'libvirt-daemon', GUESTS],
  ['virsh', 'libvirt-clients', GUESTS],
  ['qemu-system-x86_64', 'qemu-system-x86', [...GUESTS, DKMS, TALOS_GUEST]],
  ['swtpm_setup', 'swtpm-tools', ['agent/src/vms']],
  ['/usr/share/OVMF', 'ovmf', GUESTS],
  ['syslinux', 'syslinux', GUESTS],
  ['mcopy', 'mtools', GUESTS],
  ['buildah', 'buildah', PODS],
  ['conntrack', 'conntrack', PODS],
  ['containerd', 'containerd', [...PODS, 'test/kubernetes/platform-sources']],
  ['crun', 'crun', PODS],
  ['curl', 'curl', PODS],
  ['ipset', 'ipset', [POD_ISOLATION]],
  ['iptables', 'iptables', [...PODS, POD_ISOLATION]],
  ['mmdebstrap', 'mmdebstrap', [...PODS, 'test/lab/containers', 'test/lab/uml']],
  ['openssl', 'openssl', [...PODS, 'test/lab/scenarios/talos-etcd']],
  ['busybox', 'busybox-static', [TALOS_INIT]],
  ['docker-registry', 'docker-registry', [TALOS_INIT]],
  ['skopeo', 'skopeo', [TALOS_INIT]],
  ['amqp-get', 'amqp-tools', ['test/kubernetes/operators']],
  ['kcat', 'kcat', ['test/kubernetes/operators']],
  ['mariadb', 'mariadb-client-core', ['test/kubernetes/operators']],
  ['/usr/lib/postgresql', 'postgresql', ['test/kubernetes/postgres-collations']],
  ['psql', 'postgresql-client', ['test/kubernetes/operators']],
  ['redis-cli', 'redis-tools', ['test/kubernetes/operators']],
  ['runc', 'runc', PODS],
  ['setcap', 'libcap2-bin', ['test/kubernetes/operators']],
  ['/usr/lib/cni/bridge', 'containernetworking-plugins', PODS],
]

/** The tools that the tests at `paths` start in a tier. */
export function toolsFor(paths: readonly string[], tier: Tier): readonly Tool[] {
  const tools = tier === 'test' ? COMMON_TOOLS : [...COMMON_TOOLS, ...INTEGRATION_TOOLS]
  return tools.filter(([, , users]) =>
    paths.some((path) => users.some((user) => path.startsWith(user))),
  )
}

/** Installs the missing tools that `paths` of tests need; raises when that takes root. */
export function installTools(paths: readonly string[], tier: Tier = 'integration'): void {
  const directories = `${process.env.PATH}:/usr/sbin:/sbin`.split(':')
  const missing = toolsFor(paths, tier)
    .filter(([tool]) => !directories.some((directory) => existsSync(resolve(directory, tool))))
    .map(([, name]) => name)
  if (missing.length === 0) return

  if (process.getuid?.() !== 0) {
    throw new Error(`the suites need ${missing.join(', ')}, and root to install them`)
  }

  process.stderr.write(
    `Installing Debian packages, with their services stopped and disabled: ${missing.join(', ')}\n`,
  )
  aptGet('update')
  aptGet('install', '--yes', '--no-install-recommends', ...missing)
}

function aptGet(...args: string[]): void {
  const options = [
    '--quiet',
    // On a freshly booted machine, unattended upgrades may hold the lock.
    '--option=DPkg::Lock::Timeout=300',
    // Tests start their own servers. Unlike a policy-rc.d, this path also keeps packages from
    // enabling theirs, and leaves nothing to undo if the run is killed.
    `--option=DPkg::Path=${import.meta.dirname}/no-services:/usr/sbin:/usr/bin:/sbin:/bin`,
  ]

  execFileSync('apt-get', [...options, ...args], {
    env: { ...process.env, DEBIAN_FRONTEND: 'noninteractive' },
    stdio: ['ignore', STDERR, STDERR],
  })
}
