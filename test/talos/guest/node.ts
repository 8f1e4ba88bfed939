/**
 * Boots a Talos control plane node from supplied parts, in a QEMU guest without a route out. It has
 * a real etcd, and stand-ins for the kubelet and the installer.
 */
import { spawn } from 'node:child_process'
import { addAbortListener, once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { runCommand } from '../../kubernetes/node/command.ts'
import { suppliedPart } from '../../kubernetes/operators/supplied-parts.ts'
import { type Accelerator, chooseAccelerator } from '../../lab/accelerator.ts'
import { createTalosctl, type Talosctl } from '../talosctl.ts'
import { GUEST_ADDRESS, INSTALLER, KERNEL_ARGUMENTS, OFFLINE_PATCH, REGISTRY } from './config.ts'
import { type Registry, startRegistry } from './registry.ts'

/** The files in KEELSON_PARTS. */
export const TALOS_PARTS = ['talos-kernel', 'talos-initramfs'] as const

/** Talos counts as installed if it finds META. Before a reboot, it reads GRUB's configuration. */
const MAKE_DISKS = `
  PATH=$PATH:/sbin
  truncate -s 12G system.img; truncate -s 1G data.img; truncate -s 320M boot.img
  printf 'start=1MiB,size=320MiB,name=BOOT\\nsize=1MiB,name=META\\n' |
    sfdisk -q --label gpt system.img
  echo 'set default="A - Talos"' >grub.cfg
  echo 'none 0 0 d--755 0 0 grub d--755 0 0 grub.cfg ---644 0 0 grub.cfg $ $' >boot.proto
  mkfs.xfs -q -p boot.proto boot.img
  dd if=boot.img of=system.img bs=1M seek=1 conv=notrunc,sparse status=none`

/** An image with the shell command $2 as its program $1. */
const SHELL_IMAGE = `
  install -D /bin/busybox bin/busybox
  printf '#!/bin/busybox sh\\n%s\\n' "$2" | install -D /dev/stdin "$1"`

/** Talos checks only the kubelet's health endpoint. */
const KUBELET = 'echo ok >/healthz; exec /bin/busybox httpd -f -h / -p 127.0.0.1:10248'
const ETCD_IMAGE = `${SHELL_IMAGE}
  for file in /usr/bin/etcd $(ldd /usr/bin/etcd | grep -o '/[^ ]*'); do
    install -D "$file" ".$file"
  done`

/** Debian's etcd lacks some of the experimental flags that Talos passes. */
const ETCD = 'exec /usr/bin/etcd $(printf "%s\\n" "$@" | /bin/busybox grep -v experimental)'

/** A guest that has been powered on, and boots into maintenance mode. */
export interface TalosGuest extends AsyncDisposable {
  readonly talosctl: Talosctl
  /** "127.0.0.1:port" of its API. */
  readonly endpoint: string
  /** The serial console's output of all boots. */
  readConsole(): Promise<string>
}

/** Keeps the guest's disks and its patch, `offline.yaml`, in `directory`. */
export async function startTalosGuest(directory: string): Promise<TalosGuest> {
  await using stack = new AsyncDisposableStack()
  const talosctl = await createTalosctl(directory)
  const registry = stack.use(await startRegistry(directory))
  await addImages(registry)
  await runCommand('sh', ['-ec', MAKE_DISKS], { cwd: directory })

  const port = await freePort()
  await writeFile(join(directory, 'offline.yaml'), JSON.stringify(OFFLINE_PATCH))

  const args = await qemuArguments(directory, port, registry.port)
  const powerOff = new AbortController()
  const stopped = runQemu(args, directory, powerOff.signal)
  stack.defer(() => {
    powerOff.abort()
    return stopped
  })

  const running = stack.move()
  return {
    talosctl,
    endpoint: `127.0.0.1:${port}`,
    readConsole: () => readFile(join(directory, 'console.log'), 'utf8'),
    [Symbol.asyncDispose]: () => running.disposeAsync(),
  }
}

/** Each boot gets a new process, because emulation is much slower after a reset. */
async function runQemu(args: readonly string[], cwd: string, signal: AbortSignal): Promise<void> {
  const command = ['--pdeathsig', 'KILL', 'qemu-system-x86_64', '-no-reboot', ...args]
  while (!signal.aborted) {
    const qemu = spawn('setpriv', command, { cwd, stdio: ['ignore', 'ignore', 'inherit'] })
    using _ = addAbortListener(signal, () => qemu.kill('SIGKILL'))
    const [code] = await once(qemu, 'exit')
    if (code !== 0) return
  }
}

async function addImages({ addImage }: Registry): Promise<void> {
  const { cluster, machine } = OFFLINE_PATCH
  await addImage(cluster.etcd.image, ETCD_IMAGE, 'usr/local/bin/etcd', ETCD)
  await addImage(machine.kubelet.image, SHELL_IMAGE, 'usr/local/bin/kubelet', KUBELET)
  await addImage(INSTALLER, SHELL_IMAGE, 'bin/installer', 'exit 0')
}

async function qemuArguments(
  directory: string,
  apiPort: number,
  registryPort: number,
): Promise<string[]> {
  const [kernel, initramfs] = TALOS_PARTS.map(suppliedPart) as [string, string]
  const accelerator = withInstructionClock(await chooseAccelerator(kernel, directory))

  // With restrict=on, QEMU drops all traffic except the two forwarded ports.
  const network = [
    'user,model=virtio-net-pci,restrict=on,ipv6=off',
    `hostfwd=tcp:127.0.0.1:${apiPort}-${GUEST_ADDRESS}:50000`,
    `guestfwd=tcp:${REGISTRY}-cmd:busybox nc 127.0.0.1 ${registryPort}`,
  ]

  return [
    accelerator.args,
    ['-nodefaults', '-no-user-config', '-display', 'none'],
    ['-chardev', 'file,id=console,path=console.log,append=on', '-serial', 'chardev:console'],
    ['-m', '2560', '-device', 'virtio-rng-pci', '-nic', network.join(',')],
    ['-kernel', kernel, '-initrd', initramfs],
    ['-append', `${KERNEL_ARGUMENTS} ${accelerator.kernelArgs}`],
    ['-drive', 'file=system.img,format=raw,if=virtio,cache=unsafe'],
    ['-drive', 'file=data.img,format=raw,if=virtio,cache=unsafe'],
  ].flat()
}

/** Talos' health checks allow 500 ms, so an emulated guest's clock counts its instructions. */
function withInstructionClock(accelerator: Accelerator): Accelerator {
  if (accelerator.name === 'kvm') return accelerator
  return {
    ...accelerator,
    args: [...accelerator.args, '-icount', 'shift=1'],
    kernelArgs: `${accelerator.kernelArgs} tsc_early_khz=1000000`,
  }
}
