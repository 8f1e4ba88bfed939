/** A test node with libvirt, volumes on loop devices and a killable agent. */
import { execFileSync } from 'node:child_process'
import {
  copyFileSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { createConnection } from 'node:net'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import { createTestSwitch, type TestSwitch } from '../../networks/bridges/switch-fixture.ts'
import { createTestAgent, type TestAgent } from './agent.ts'
import { createLibvirtNode, type LibvirtNode } from './libvirt-node.ts'

/** A test node whose VMs have volumes. */
export interface TestNode extends TestAgent {
  readonly libvirt: LibvirtNode
  /** The node's Open vSwitch. */
  readonly vswitch: TestSwitch
  /** Makes a volume with the content of a file, or with zeros. */
  makeVolume(name: string, content: string | { readonly sizeBytes: number }): void
  growVolume(name: string, sizeBytes: number): void
  /** Creates a volume in a pool with limited capacity, or increases that capacity. */
  makeThinVolume(name: string, sizeBytes: number, roomBytes: number): void
  giveRoom(name: string, roomBytes: number): void
  /** All that is on a volume. */
  readVolume(name: string): string
  /** Runs a command on a VM's serial console and returns its output. */
  ask(uid: string, command: string, patienceMs?: number): Promise<string>
  stop(): Promise<void>
}

const ANSWER_MS = 2_000

/** Creates a node without VMs, with its own `directory`. */
export async function createVmTestNode(directory: string): Promise<TestNode> {
  const place = (...names: string[]) => join(directory, ...names)
  for (const name of ['libvirt', 'devices', 'volumes']) mkdirSync(place(name), { recursive: true })
  const vswitch = await createTestSwitch()
  await vswitch.start('server')
  vswitch.vsctl('--no-wait', 'init')
  await vswitch.start('daemon')

  const libvirt = await createLibvirtNode(place('libvirt'), vswitch.pid)
  const agent = createTestAgent({
    node: 'n1',
    libvirtDirectory: place('libvirt/lib'),
    sysroot: '/',
    libvirtUri: libvirt.uri,
    deviceDirectory: place('devices'),
    notesDirectory: place('notes'),
    runDirectory: place('run'),
    switchSocket: vswitch.socket,
  })

  const env = { ...process.env, PATH: toolPath() }
  const losetup = (...args: string[]) =>
    execFileSync('losetup', args, { env, encoding: 'utf8' }).trim()

  const loops = new Map<string, string>()
  const pools: string[] = []
  let questions = 0
  const mount = (...args: string[]) => void execFileSync('mount', args, { env })
  const tellOf = (name: string, file: string) =>
    agent.tell({ standings: { [name]: { sizeBytes: statSync(file).size } } })

  function attach(name: string, file: string): void {
    const device = losetup('--find', '--show', file)
    loops.set(name, device)
    symlinkSync(device, place('devices', name))
    tellOf(name, file)
  }

  return {
    ...agent,
    libvirt,
    vswitch,
    makeVolume(name, content) {
      const file = place('volumes', name)
      if (typeof content === 'string') copyFileSync(content, file)
      else writeFileSync(file, '')
      if (typeof content === 'object') truncateSync(file, content.sizeBytes)

      attach(name, file)
    },
    makeThinVolume(name, sizeBytes, roomBytes) {
      const pool = place('volumes', `${name}.pool`)
      mkdirSync(pool)
      mount('-t', 'tmpfs', '-o', `size=${roomBytes}`, 'keelson', pool)
      pools.push(pool)
      writeFileSync(join(pool, name), '')
      truncateSync(join(pool, name), sizeBytes)
      attach(name, join(pool, name))
    },
    giveRoom: (name, roomBytes) =>
      mount('-o', `remount,size=${roomBytes}`, place('volumes', `${name}.pool`)),
    growVolume(name, sizeBytes) {
      truncateSync(place('volumes', name), sizeBytes)
      losetup('--set-capacity', loops.get(name)!)
      tellOf(name, place('volumes', name))
    },
    readVolume: (name) => readFileSync(place('volumes', name), 'latin1'),
    async ask(uid, command, patienceMs = ANSWER_MS) {
      const socket = createConnection(place('run', `${uid}.console`)).setEncoding('utf8')
      socket.setTimeout(patienceMs, () => socket.destroy())

      let text = ''

      // A guest also answers what was asked before and given up, so each question has its marks.
      // The console shows the command as well, where they are in two pieces.
      const metadata = `${questions++}.`
      socket.write(`echo BE''GIN${metadata}; ${command}; echo EN''D${metadata}\n`)

      try {
        for await (const part of socket) {
          text += part
          if (text.includes(`\nEND${metadata}`)) break
        }
      } catch {
        // The socket is not listening yet.
      }

      const [, answer = ''] = text.split(`\nBEGIN${metadata}`)
      return answer.slice(0, Math.max(0, answer.indexOf(`\nEND${metadata}`))).trim()
    },
    async stop() {
      await agent.killAgent()
      await libvirt.stop()
      await vswitch.stop()
      for (const device of loops.values()) losetup('--detach', device)
      for (const pool of pools) execFileSync('umount', [pool], { env })
      rmSync(directory, { recursive: true })
    },
  }
}
