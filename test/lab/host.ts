/** One lab node: a guest with disks and links that can be powered off and on. */
import { execFile } from 'node:child_process'
import { mkdir } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { freePort } from '@keelson/shared/testing'
import { createDiskFile, type DiskSpec, diskObjects, diskPath, GiB } from './disks.ts'
import { boot, type Guest, wakeOrBoot } from './guest.ts'
import { runInGuest, type ShellOptions, type ShellResult, WAIT_MS } from './guest-shell.ts'
import type { Machine } from './qemu.ts'
import { qmp } from './qmp.ts'

/** A host. Its file system and its disks are the same after every boot. */
export interface LabHost {
  readonly name: string
  /** Address on the network between the hosts. */
  readonly address: string
  /** Process ID of its QEMU; undefined while it has no power. */
  readonly pid: number | undefined
  /** Ports of this machine that lead to the guest; another process may use them, too. */
  readonly ports: Guest['ports']
  /** Port of this machine that leads to one of the `openPorts`. */
  portTo(port: number): number
  /** Runs a bash script as root; resolves whatever its exit code is. */
  sh(script: string, options?: ShellOptions): Promise<ShellResult>
  /** Runs a bash script that must succeed, and resolves to its stdout without the last newline. */
  ok(script: string, options?: ShellOptions): Promise<string>
  /** Runs a script again and again until it succeeds; resolves to its stdout. */
  waitFor(script: string, timeoutMs?: number): Promise<string>
  /** Writes a file, and the directories above it; it survives a power cut. */
  write(path: string, content: string | Uint8Array): Promise<void>
  /** Starts the guest; resolves when it runs scripts. */
  boot(): Promise<void>
  /** Ends the guest between two instructions. What it had not flushed is lost. */
  powerCut(): Promise<void>
  /** Syncs, ends the guest and boots it. */
  reboot(): Promise<void>
  /** Cuts the power, erases the system disk and boots. The data disks stay. */
  reinstall(): Promise<void>
  /** Gives the host another amount of memory at its next boot. */
  setMemory(memoryMiB: number): void
  /** Path of a disk, the same over reboots. */
  disk(name: string): string
  /** Adds a disk, or puts a yanked one back with its content. */
  plugDisk(disk: DiskSpec | string): Promise<void>
  /** Takes a disk away while it is in use. */
  yankDisk(name: string): Promise<void>
  /** Cuts or heals the link to the machine the lab runs on, where the coordinators are. */
  setControlLink(up: boolean): Promise<void>
  /** Puts the clock ahead (or behind, if negative) of the machine's. */
  setClockAhead(ms: number): Promise<void>
}

/** What a host needs besides what the lab gives to all. */
export type HostOptions = Omit<
  Machine,
  'qmpPath' | 'consolePath' | 'statePath' | 'disks' | 'portTo'
> & {
  /** Everything of this host is here; the console is in console.log. */
  readonly directory: string
  readonly disks: readonly DiskSpec[]
}

const STATE_BYTES = 8 * GiB

/** Makes a host with new disks that has no power yet. */
export async function createHost(options: HostOptions): Promise<LabHost> {
  const { name, id, directory } = options
  const file = (disk: string) => join(directory, 'disks', disk)
  const qmpPath = join(directory, 'qmp')
  await mkdir(join(directory, 'disks'), { recursive: true })
  await createDiskFile(file('state'), STATE_BYTES)
  await promisify(execFile)('mkfs.ext4', ['-q', '-F', file('state')])
  for (const disk of options.disks) await createDiskFile(file(disk.name), disk.sizeBytes)

  const known = new Map(options.disks.map((disk) => [disk.name, disk]))
  const plugged = new Set(known.keys())
  let ports = { run: 0, terminal: 0 }

  // Who reached the host before finds it at the same port after a boot.
  const forwards = new Map<number, number>()
  for (const port of options.openPorts ?? []) forwards.set(port, await freePort())
  let guest: Guest['process'] | undefined
  let isNew = true
  let { memoryMiB } = options

  const specOf = (disk: string) => {
    const spec = known.get(disk)
    if (!spec) throw new Error(`${name} has no disk ${disk}, only ${[...known.keys()].join(', ')}`)
    return spec
  }

  const environment = `export NODE_OPTIONS=${options.accelerator.nodeOptions}\n`

  const host: LabHost = {
    name,
    address: `10.77.0.${id}`,
    get pid() {
      return guest?.pid
    },
    get ports() {
      return ports
    },
    portTo(port) {
      const from = forwards.get(port)
      if (from === undefined) throw new Error(`port ${port} of ${name} is not open`)
      return from
    },
    ...createHostShell(name, (script, shellOptions) =>
      runInGuest(ports.run, `${environment}${script}`, shellOptions),
    ),
    async boot() {
      if (guest) throw new Error(`${name} runs already`)

      const start = isNew ? wakeOrBoot : boot

      // QEMU cannot keep NVMe disks in a snapshot, so a new host gets them when it is up.
      const later = [...plugged].filter((disk) => isNew && specOf(disk).bus === 'nvme')
      isNew = false

      const started = await start({
        ...options,
        memoryMiB,
        portTo: host.portTo,
        qmpPath,
        consolePath: join(directory, 'console.log'),
        statePath: file('state'),
        disks: [...plugged]
          .filter((disk) => !later.includes(disk))
          .map((disk) => ({ spec: specOf(disk), file: file(disk) })),
      })

      ports = started.ports
      guest = started.process
      guest.once('exit', () => {
        guest = undefined
      })
      for (const disk of later) await host.plugDisk(disk)
    },
    async powerCut() {
      if (!guest) return

      const ended = new Promise((resolve) => guest?.once('exit', resolve))
      guest.kill('SIGKILL')
      await ended
    },
    async reboot() {
      await host.ok('sync')
      await host.powerCut()
      await host.boot()
    },
    async reinstall() {
      await host.powerCut()
      await promisify(execFile)('mkfs.ext4', ['-q', '-F', file('state')])
      await host.boot()
    },
    setMemory(next) {
      memoryMiB = next
    },
    disk: (disk) => diskPath(name, specOf(disk)),
    async plugDisk(disk) {
      const spec = typeof disk === 'string' ? specOf(disk) : disk
      await createDiskFile(file(spec.name), spec.sizeBytes)
      known.set(spec.name, spec)
      plugged.add(spec.name)
      if (!guest) return

      const { backend, device } = diskObjects(name, spec, file(spec.name))
      await qmp(qmpPath, 'blockdev-add', backend)
      await qmp(qmpPath, 'device_add', device)
      await host.waitFor(`test -b ${diskPath(name, spec)}`)
    },
    async yankDisk(disk) {
      const path = diskPath(name, specOf(disk))
      plugged.delete(disk)
      if (!guest) return

      await qmp(qmpPath, 'device_del', { id: `disk-${disk}` })
      await host.waitFor(`! test -b ${path}`)
      await retry(() => qmp(qmpPath, 'blockdev-del', { 'node-name': `file-${disk}` }))
    },
    async setControlLink(up) {
      await qmp(qmpPath, 'set_link', { name: 'control', up })
    },
  }

  return host
}

type HostShell = Pick<LabHost, 'sh' | 'ok' | 'waitFor' | 'write' | 'setClockAhead'>

/** The methods of a host that only run scripts. */
export function createHostShell(name: string, sh: LabHost['sh']): HostShell {
  const host: HostShell = {
    sh,
    async ok(script, shellOptions) {
      const result = await host.sh(script, shellOptions)
      if (result.exitCode === 0) return result.stdout.replace(/\n$/, '')
      throw new Error(`${name}: ${describe(script, result)}`)
    },
    async waitFor(script, timeoutMs = WAIT_MS) {
      const deadline = Date.now() + timeoutMs
      for (;;) {
        const result = await host.sh(script)
        if (result.exitCode === 0) return result.stdout.replace(/\n$/, '')

        if (Date.now() > deadline) {
          throw new Error(`${name}: after ${timeoutMs} ms still ${describe(script, result)}`)
        }

        await delay(250)
      }
    },
    async write(path, content) {
      const quoted = `'${path.replaceAll("'", "'\\''")}'`
      const script = `mkdir -p "$(dirname ${quoted})" && cat >${quoted} && sync ${quoted}`
      await host.ok(script, { input: content })
    },
    async setClockAhead(ms) {
      await host.ok(`date -s @${(Date.now() + ms) / 1000}`)
    },
  }

  return host
}

/** The guest lets go of a device a moment before QEMU does. */
async function retry(act: () => Promise<unknown>): Promise<void> {
  for (let attempt = 1; attempt < 100; attempt++) {
    if (
      await act()
        .then(() => true)
        .catch(() => false)
    ) {
      return
    }

    await delay(100)
  }

  await act()
}

function describe(script: string, { exitCode, stdout, stderr }: ShellResult): string {
  return `exit code ${exitCode} of: ${script}\n${stdout}${stderr}`
}
