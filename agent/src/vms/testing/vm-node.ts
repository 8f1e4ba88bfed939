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
  makeThinVolume(name: string, sizeBytes: number, capacityBytes: number): void
  giveRoom(name: string, capacityBytes: number): void
  /** The whole content of a volume. */
  readVolume(name: string): string
  /** Runs a command on a VM's serial console and returns its output. */
  ask(uid: string, command: string, timeoutMs?: number): Promise<string>
  stop(): Promise<void>
}

const ANSWER_MS = 2_000

/** Creates a node without VMs, with its own `directory`. */
export async function createVmTestNode(directory: string): Promise<TestNode> {
  const pathOf = (...names: string[]) => join(directory, ...names)
  for (const name of ['libvirt', 'devices', 'volumes']) mkdirSync(pathOf(name), { recursive: true })
  const vswitch = await createTestSwitch()
  await vswitch.start('server')
  vswitch.vsctl('--no-wait', 'init')
  await vswitch.start('daemon')

  const libvirt = await createLibvirtNode(pathOf('libvirt'), vswitch.pid)
  const agent = createTestAgent({
    node: 'n1',
    libvirtDirectory: pathOf('libvirt/lib'),
    sysroot: '/',
    libvirtUri: libvirt.uri,
    deviceDirectory: pathOf('devices'),
    notesDirectory: pathOf('notes'),
    runDirectory: pathOf('run'),
    switchSocket: vswitch.socket,
  })

  const env = { ...process.env, PATH: toolPath() }
  const losetup = (...args: string[]) =>
    execFileSync('losetup', args, { env, encoding: 'utf8' }).trim()

  const loops = new Map<string, string>()
  const pools: string[] = []
  let commandCount = 0
  const mount = (...args: string[]) => void execFileSync('mount', args, { env })
  const reportVolumeSize = (name: string, file: string) =>
    agent.tell({ standings: { [name]: { sizeBytes: statSync(file).size } } })

  function attach(name: string, file: string): void {
    const device = losetup('--find', '--show', file)
    loops.set(name, device)
    symlinkSync(device, pathOf('devices', name))
    reportVolumeSize(name, file)
  }

  return {
    ...agent,
    libvirt,
    vswitch,
    makeVolume(name, content) {
      const file = pathOf('volumes', name)
      if (typeof content === 'string') copyFileSync(content, file)
      else writeFileSync(file, '')
      if (typeof content === 'object') truncateSync(file, content.sizeBytes)

      attach(name, file)
    },
    makeThinVolume(name, sizeBytes, capacityBytes) {
      const pool = pathOf('volumes', `${name}.pool`)
      mkdirSync(pool)
      mount('-t', 'tmpfs', '-o', `size=${capacityBytes}`, 'keelson', pool)
      pools.push(pool)
      writeFileSync(join(pool, name), '')
      truncateSync(join(pool, name), sizeBytes)
      attach(name, join(pool, name))
    },
    giveRoom: (name, capacityBytes) =>
      mount('-o', `remount,size=${capacityBytes}`, pathOf('volumes', `${name}.pool`)),
    growVolume(name, sizeBytes) {
      truncateSync(pathOf('volumes', name), sizeBytes)
      losetup('--set-capacity', loops.get(name)!)
      reportVolumeSize(name, pathOf('volumes', name))
    },
    readVolume: (name) => readFileSync(pathOf('volumes', name), 'latin1'),
    async ask(uid, command, timeoutMs = ANSWER_MS) {
      const socket = createConnection(pathOf('run', `${uid}.console`)).setEncoding('utf8')
      socket.setTimeout(timeoutMs, () => socket.destroy())

      let text = ''

      // Output of an abandoned command can still arrive, so each command has its own markers.
      // The empty quotes keep the console's echo of the command from matching them.
      const marker = `${commandCount++}.`
      socket.write(`echo BE''GIN${marker}; ${command}; echo EN''D${marker}\n`)

      try {
        for await (const part of socket) {
          text += part
          if (text.includes(`\nEND${marker}`)) break
        }
      } catch {
        // The socket is not listening yet.
      }

      const [, answer = ''] = text.split(`\nBEGIN${marker}`)
      return answer.slice(0, Math.max(0, answer.indexOf(`\nEND${marker}`))).trim()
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
