/**
 * A private libvirtd for tests, with its own files, processes and network links. The system's
 * instance is never used. Stopping it kills everything at once, like a power cut.
 */
import { execFileSync, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'

/** A test node with libvirt. */
export interface LibvirtNode {
  /** The libvirt connection URI. */
  readonly uri: string
  /** The PID of a process in the node's namespaces. */
  readonly pid: number
  /** Runs a tool on the node and returns its output. */
  run(file: string, ...args: readonly string[]): string
  /** Runs virsh and returns its output. */
  virsh(...args: readonly string[]): string
  /** Writes a file in the node's /etc/libvirt. */
  write(name: string, text: string): void
  /** Defines a VM in libvirt. */
  define(xml: string): void
  /** Starts libvirtd; returns when it answers. */
  startDaemon(): void
  /** Like `kill -9`; VMs keep running. */
  killDaemon(): void
  /** Like `kill -9` on a VM's process. */
  killVm(name: string): void
  /** The PID of a VM's QEMU, as seen by `run`. */
  pidOf(name: string): string
  /** The oom_score_adj of a VM's QEMU. */
  scoreOf(name: string): number
  stop(): Promise<void>
}

/** Otherwise Debian's defaults, so QEMU runs as libvirt-qemu. AppArmor is tested in the lab. */
const QEMU_CONF = `security_driver = "none"
stdio_handler = "file"
# The default list without /dev/kvm, which is masked here.
cgroup_device_acl = ["/dev/null", "/dev/full", "/dev/zero", "/dev/random", "/dev/urandom", "/dev/ptmx"]
`

/**
 * Without KVM, QEMU before 9.0 misses guest writes during a live migration, but only in memory
 * whose size is a multiple of 256 KiB. Guests of 128, 384 or 1408 MiB get 8 KiB less.
 */
const QEMU_WRAPPER = `#!/bin/bash
args=()
for arg; do
  for mib in 128 384 1408; do
    kib=$((mib * 1024 - 8))
    [ "$arg" != $mib ] || arg=\${kib}k
    arg=\${arg/size=$((mib * 1024))k/size=\${kib}k}
    arg=\${arg/:$((mib << 20))/:$((kib << 10))}
  done
  args+=("$arg")
done
exec /usr/bin/qemu-system-x86_64 "\${args[@]}"
`

/**
 * The node's init process. Inherited mounts would keep other tests' disks in use. Some clouds have
 * a /dev/kvm on which guests fail early; libvirt ignores it if it is not writable.
 */
const INIT_SCRIPT = `
awk '$1 ~ "^/dev/" && $2 != "/" { print $2 }' /proc/mounts | xargs -r umount -l 2>/dev/null
mkdir -p /etc/pki /etc/libvirt /var/lib/libvirt /var/log/libvirt /var/cache/libvirt
mount --bind etc /etc/libvirt
mount -t tmpfs -o mode=755 tmpfs /etc/pki
mount -t tmpfs tmpfs /var/log && mkdir /var/log/libvirt
[ ! -d /var/lib/swtpm-localca ] || mount -t tmpfs tmpfs /var/lib/swtpm-localca
for name in lib log cache; do mount --bind $name /var/$name/libvirt; done
for file in passwd group; do mount --bind etc/$file /etc/$file; done
mount --bind run /run
mount -t proc proc /proc
umount --recursive --lazy /sys && mount -t sysfs sys /sys
[ ! -e /dev/kvm ] || { mount --bind etc/qemu.conf /dev/kvm && mount -o remount,bind,ro /dev/kvm; }
echo ready
sleep infinity & wait
`

/**
 * Creates a node with a running libvirtd and its own `directory`, in the network namespace of the
 * process with PID `networkPid`.
 */
export async function createLibvirtNode(
  directory: string,
  networkPid: number,
): Promise<LibvirtNode> {
  for (const path of ['run', 'etc', 'lib', 'log', 'cache']) {
    mkdirSync(join(directory, path), { recursive: true })
  }

  // QEMU must pass through the test's temporary directory to reach its disks.
  for (let path = directory; path.startsWith(`${tmpdir()}/`); path = dirname(path)) {
    chmodSync(path, 0o755)
  }

  const write = (name: string, text: string) => writeFileSync(join(directory, 'etc', name), text)
  write('libvirtd.conf', `host_uuid = "${randomUUID()}"\nauth_unix_rw = "none"\n`)
  write('qemu.conf', QEMU_CONF)
  writeFileSync(join(directory, 'etc/qemu-system-x86_64'), QEMU_WRAPPER, { mode: 0o755 })

  // QEMU runs as libvirt-qemu, so add that user and group to the node's copies of these files. The
  // package that normally creates them would also start a system-wide libvirtd.
  for (const [file, rest] of [
    ['passwd', '64055::/:/bin/false'],
    ['group', ''],
  ] as const) {
    const text = readFileSync(`/etc/${file}`, 'utf8')
    const user = /^libvirt-qemu:/m.test(text) ? '' : `libvirt-qemu:x:64055:${rest}\n`
    write(file, text + user)
  }

  const env = { ...process.env, PATH: toolPath(), LC_ALL: 'C' }
  const enterNetwork = ['nsenter', '--net', `--target=${networkPid}`]
  const unshare = ['unshare', '--mount', '--uts', '--ipc', '--pid', '--fork', '--kill-child']
  const holder = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', ...enterNetwork, ...unshare, 'bash', '-c', INIT_SCRIPT],
    {
      cwd: directory,
      env,
      stdio: ['ignore', 'pipe', 'inherit'],
    },
  )

  await once(holder.stdout!, 'data')

  const initPid = readFileSync(`/proc/${holder.pid}/task/${holder.pid}/children`, 'utf8').trim()
  const run = (file: string, ...args: readonly string[]) =>
    execFileSync('nsenter', ['--all', `--target=${initPid}`, file, ...args], {
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: 60_000,
    })

  const uri = `qemu+unix:///system?socket=${join(directory, 'run/libvirt/libvirt-sock')}`
  const kill = (file: string) => void run('sh', '-c', `kill -9 $(cat ${file})`)
  const virsh = (...args: readonly string[]) =>
    execFileSync('virsh', ['-q', '-c', uri, ...args], {
      env,
      encoding: 'utf8',
      stdio: ['ignore', 'pipe', 'pipe'],
      timeout: 60_000,
    })

  const node: LibvirtNode = {
    uri,
    pid: Number(initPid),
    run,
    virsh,
    write,
    define(xml) {
      write('machine.xml', xml)
      virsh('define', join(directory, 'etc/machine.xml'))
    },
    // libvirtd searches PATH for QEMU, and must find `QEMU_WRAPPER` in /etc/libvirt first.
    startDaemon: () => void run('env', `PATH=/etc/libvirt:${env.PATH}`, 'libvirtd', '--daemon'),
    killDaemon: () => kill('/run/libvirtd.pid'),
    killVm: (name) => kill(`/run/libvirt/qemu/${name}.pid`),
    pidOf: (name) => run('cat', `/run/libvirt/qemu/${name}.pid`).trim(),
    scoreOf: (name) =>
      Number(run('sh', '-c', `cat /proc/$(cat /run/libvirt/qemu/${name}.pid)/oom_score_adj`)),
    async stop() {
      const ended = once(holder, 'exit')
      holder.kill('SIGKILL')
      await ended

      // The kernel kills the other processes of the PID namespace a moment later.
      while (existsSync(`/proc/${initPid}`)) await new Promise((resolve) => setTimeout(resolve, 10))
    },
  }

  node.startDaemon()
  return node
}
