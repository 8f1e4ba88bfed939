/** Three fresh Debian 13 servers with one blank disk each, local mirrors and a workstation. */
import { execFileSync } from 'node:child_process'
import { readFile, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { GiB } from './disks.ts'
import { startLab } from './lab.ts'
import { linbitPackage } from './linbit-packages.ts'
import type { LabServer, ServerLab } from './server-lab.ts'
import { startUmlLab } from './uml.ts'
import { GATEWAY, startWorkstation, WEB_SERVER, type Workstation } from './workstation.ts'

/** The servers, before or after `cluster init`. */
export interface FreshCluster extends AsyncDisposable {
  readonly lab: ServerLab
  readonly workstation: Workstation
  /** The paths of the Debian packages with the DRBD 9 module and LINBIT's tools. */
  readonly drbdPackages: readonly string[]
  /** What `cluster init` and `node add` need in addition on these servers. */
  readonly setupFlags: string
  /** Runs the CLI on the workstation and returns its stdout. Throws if it fails. */
  keelson(commandLine: string): Promise<string>
}

/** The only account that accepts the workstation's SSH key. */
export const OPERATOR = { name: 'admin', password: 'lab-password' } as const

/** Lets commands without a terminal use sudo. */
export const SUDO_WITHOUT_PASSWORD = `echo '${OPERATOR.name} ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/lab`

/** Heartbeats come first on the only CPU. Timer slack makes the Go runtime poll less. */
const PRIORITIES: Readonly<Record<string, string>> = {
  'keelson-etcd.service': '[Service]\nCPUWeight=2000\nTimerSlackNSec=50ms\n',
  'keelson-coordinator.service': '[Service]\nCPUWeight=500\n',
  'keelson-agent.service': '[Service]\nCPUWeight=300\n',
  'machine.slice': '[Slice]\nCPUWeight=35\n',
}

/** Loads KVM, and leaves the server one interface, eth1, for all its traffic. */
const BOOT_UNIT = `[Unit]
After=lab.service
Before=libvirtd.service keelson-agent.service keelson-etcd.service

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -ec 'modprobe kvm_amd || modprobe kvm_intel || true; \\
  until ip route del default; do sleep 1; done; \\
  ip address flush dev eth0; ip link set eth0 down; ip route add default via ${GATEWAY}'

[Install]
WantedBy=multi-user.target
`

/** Runs a script of `image`, and returns the path that it prints. */
export function buildImage(script: string, ...args: string[]): string {
  return execFileSync(join(import.meta.dirname, 'image', script), args, { encoding: 'utf8' }).trim()
}

/** Does what an operator's Debian installer would: network, mirror, host key and a sudo user. */
export async function installServer(host: LabServer, { home }: Workstation): Promise<void> {
  const { name, password } = OPERATOR
  await host.ok(`set -e
    useradd --create-home --shell /bin/bash --groups sudo ${name}
    echo ${name}:${password} | chpasswd
    ${SUDO_WITHOUT_PASSWORD}`)

  const key = await readFile(join(home, '.ssh/id_ed25519.pub'))
  await host.write(`/home/${name}/.ssh/authorized_keys`, key)
  await host.write('/etc/systemd/system/lab-server.service', BOOT_UNIT)

  for (const [unit, dropIn] of Object.entries(PRIORITIES)) {
    await host.write(`/etc/systemd/system/${unit}.d/lab.conf`, dropIn)
  }

  await host.ok(`set -e
    echo 'deb [trusted=yes] http://${WEB_SERVER}/debian ./' >/etc/apt/sources.list
    echo 'nameserver ${WEB_SERVER}' >/etc/resolv.conf
    # Packages reload systemd dozens of times. Empty files mask its slow generators.
    mkdir -p /etc/systemd/system-generators && cd /etc/systemd/system-generators
    touch $(ls /lib/systemd/system-generators)
    rm /etc/ssh/ssh_host_ed25519_key*
    ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
    systemctl enable -q --now lab-server
    systemctl restart ssh
    sync`)
}

/** The fingerprint of a server's SSH host key. */
export async function hostKeyOf(host: LabServer): Promise<string> {
  return (await host.ok('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')).split(' ')[1]!
}

/**
 * Needs LAB_DRBD9_KO and LAB_DRBD_DEBS. With LAB_UML, the servers run User Mode Linux. LAB_SUITE
 * selects another Debian release.
 */
export async function startFreshCluster(name: string): Promise<FreshCluster> {
  process.env.LAB_SUITE ??= 'trixie'

  await using stack = new AsyncDisposableStack()
  const uml = process.env.LAB_UML
  const disks = [{ name: 'd1', sizeBytes: 32 * GiB }]
  const lab = stack.use(
    await (uml
      ? startUmlLab(name, uml)
      : startLab({ name, image: 'fresh', memoryMiB: 2048, disks })),
  )

  const workstation = stack.use(await startWorkstation(lab))
  await writeFile(join(workstation.home, '.ssh/config'), `Host n?\n  User ${OPERATOR.name}\n`)

  const drbdPackage = join(workstation.home, 'drbd.deb')
  buildImage('drbd-package', drbdPackage)
  await symlink(join(buildImage('fresh'), 'mirror'), join(workstation.home, 'www/debian'))
  await symlink(buildImage('ssh-guest'), join(workstation.home, 'www/debian-13'))
  await Promise.all(lab.hosts.map((host) => installServer(host, workstation)))

  const running = stack.move()
  return {
    lab,
    workstation,
    drbdPackages: [drbdPackage, linbitPackage('drbd-utils')],
    setupFlags: uml ? '--emulation' : '',
    async keelson(commandLine) {
      const { code, output, stdout } = await workstation.run(`./keelson ${commandLine}`)
      if (code !== 0) throw new Error(`keelson ${commandLine} exited with ${code}:\n${output}`)
      return stdout
    },
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  }
}
