/**
 * Several nodes with real guests under the real coordinator. Each has its own libvirt and the
 * agent's VM driver. They share one kernel, so hardware, pools and DRBD 9 are simulated: volumes
 * are loop devices that all nodes can reach.
 */

import { execFileSync, spawn } from 'node:child_process'
import {
  closeSync,
  copyFileSync,
  mkdirSync,
  openSync,
  readSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { createLocalRunner, toolPath } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { systemClock as clock, createKeyedQueue, systemRng as rng } from '@keelson/shared/runtime'
import { createSimulatedNode } from '../../agent/src/sim/index.ts'
import { createFakeReplicationNetwork } from '../../agent/src/storage/drbd/index.ts'
import { createScreenshotCapture, openConsoles } from '../../agent/src/vms/consoles/index.ts'
import { createVmDriver } from '../../agent/src/vms/driver.ts'
import { createLibvirtNode, type LibvirtNode } from '../../agent/src/vms/testing/index.ts'
import { startCluster } from '../programs/cluster.ts'
import { temporaryDirectory, untilSlowly } from '../programs/index.ts'
import { type Ask, askerOf } from './life.ts'

export interface GuestHost {
  /** Uids of the machines that run on it. */
  running(): readonly string[]
  /** Ends agent, libvirt and guests at once. */
  powerCut(): Promise<void>
  boot(): Promise<void>
}

/** The hosts n1, n2, …, each in a rack of its own and with the pool "main". */
export interface GuestHosts extends AsyncDisposable {
  readonly directory: string
  readonly ask: Ask
  readonly hosts: ReadonlyMap<string, GuestHost>
  /** Gives a volume its device, with the content of a file or with zeros. */
  makeDevice(volume: string, content: string | { readonly sizeBytes: number }): void
  /** The number at the beginning of a volume; 0 for none. */
  countOn(volume: string): number
}

/** Reads only the first sector, because tests sample the count many times a second. */
function readCount(file: string): number {
  using cleanup = new DisposableStack()
  const sector = Buffer.alloc(512)
  readSync(cleanup.adopt(openSync(file, 'r'), closeSync), sector)

  return Number.parseInt(sector.toString('latin1'), 10) || 0
}

/** Starts a coordinator and so many hosts. */
export async function startGuestHosts(
  count: number,
  { isEmulatorSound = false } = {},
): Promise<GuestHosts> {
  await using started = new AsyncDisposableStack()
  const { path: directory } = started.use(await temporaryDirectory())
  const place = (...names: string[]) => join(directory, ...names)
  const env = { ...process.env, PATH: toolPath() }
  const losetup = (...args: string[]) => execFileSync('losetup', args, { env, encoding: 'utf8' })
  const loops: string[] = []
  started.defer(() => loops.forEach((device) => void losetup('--detach', device)))

  const links = spawn('setpriv', ['--pdeathsig', 'KILL', 'unshare', '--net', 'sleep', 'infinity'])
  started.defer(() => void links.kill('SIGKILL'))

  const { joinToken: token, keelson, servers } = started.use(await startCluster({ directory }))
  const server = servers[0]!
  const ask = askerOf(keelson)
  const replication = createFakeReplicationNetwork({ clock, rng, syncBytesPerSecond: 2 ** 30 })
  const subnet = `127.${1 + (process.pid % 250)}.${250 + (process.pid % 5)}`
  mkdirSync(place('devices'))

  async function createHost(node: string, index: number): Promise<GuestHost> {
    const root = place(node)
    const bootId = join(root, 'sysroot/proc/sys/kernel/random/boot_id')
    mkdirSync(join(bootId, '..'), { recursive: true })
    symlinkSync('/sys', join(root, 'sysroot/sys'))
    mkdirSync(join(root, 'sysroot/var/lib'), { recursive: true })
    symlinkSync(join(root, 'libvirt/lib'), join(root, 'sysroot/var/lib/libvirt'))

    let libvirt: LibvirtNode | undefined
    const machines = () => ({
      node,
      runner: createLocalRunner(),
      sysroot: join(root, 'sysroot'),
      libvirtUri: libvirt!.uri,
      libvirtDirectory: join(root, 'libvirt/lib'),
      deviceDirectory: place('devices'),
      notesDirectory: join(root, 'notes'),
      runDirectory: join(root, 'run'),
      switchSocket: '',
      identityDirectory: root,
      isEmulatorSound,
    })

    const agent = createSimulatedNode({
      name: node,
      rack: `rack-${node}`,
      directory: root,
      address: `${subnet}.${index + 1}`,
      servers: [server],
      joinToken: async () => token,
      doors: createKeyedQueue(1),
      poolBytes: 2 ** 40,
      ephemeral: false,
      writtenPercent: 0,
      clock,
      rng,
      replication,
      log: createLogger({ process: 'agent', level: 'silent' }),
      itemDrivers: [(context) => createVmDriver(machines(), context)],
      consoles: {
        ...openConsoles(join(root, 'run')),
        capture: (uid) =>
          createScreenshotCapture(createLocalRunner(), libvirt!.uri, join(root, 'run'))(uid),
      },
    })

    const host: GuestHost = {
      running: () => libvirt?.virsh('list', '--name', '--state-running').match(/\S+/g) ?? [],
      async powerCut() {
        await Promise.all([agent.stop(), libvirt?.stop()])
        libvirt = undefined
      },
      async boot() {
        writeFileSync(bootId, rng.uuid())
        libvirt = await createLibvirtNode(join(root, 'libvirt'), links.pid!)
        await agent.start()
      },
    }

    started.defer(host.powerCut)
    await host.boot()
    await untilSlowly(`${node} to run machines`, async () => {
      const shown = await ask(`node show ${node}`).catch(() => undefined)
      return shown?.node.status.capabilities?.includes('machine') || undefined
    })
    await ask(`node label ${node} machine.keelson.io/emulation=true`)
    await ask(`pool create main --node ${node} --kind FILE_THIN --path /pool`)
    return host
  }

  const hosts = new Map<string, GuestHost>()
  for (let index = 0; index < count; index++) {
    hosts.set(`n${index + 1}`, await createHost(`n${index + 1}`, index))
  }

  const all = started.move()
  return {
    ask,
    directory,
    hosts,
    makeDevice(volume, content) {
      const file = place(`${volume}.img`)
      if (typeof content === 'string') copyFileSync(content, file)
      else writeFileSync(file, '')
      if (typeof content === 'object') truncateSync(file, content.sizeBytes)

      loops.push(losetup('--find', '--show', file).trim())
      symlinkSync(loops.at(-1)!, place('devices', volume))
    },
    countOn: (volume) => readCount(place(`${volume}.img`)),
    [Symbol.asyncDispose]: () => all.disposeAsync(),
  }
}
