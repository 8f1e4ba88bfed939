/** Test nodes on one L2 network, each with Open vSwitch and an agent process. */
import { type ChildProcess, fork } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import { createTestSwitch, type TestSwitch } from '../../bridges/switch-fixture.ts'
import type { OvnDriverDeps } from '../driver.ts'
import { type Guest, type GuestOptions, plugGuest } from './guests.ts'
import { createNamespace, endProcess, type Namespace } from './namespaces.ts'

/** The node settings of an agent process. */
export type TestAgentConfig = Pick<
  OvnDriverDeps,
  'node' | 'stateDirectory' | 'runDirectory' | 'switchSocket'
>

/** The desired state sent to an agent. */
export interface TestAgentInput {
  readonly number: number
  readonly items: readonly DesiredItem[]
  /** No coordinator and no peer answers the agent. */
  readonly isCutOff: boolean
}

export interface TestAgentReport {
  /** Number of the agent's latest desired state. */
  readonly document: number
  readonly observed: readonly ObservedItem[]
  readonly kinds: readonly string[]
}

const NOTHING: TestAgentReport = { document: 0, observed: [], kinds: [] }
const PATIENCE_MS = 300_000

export interface TestNode extends TestAgentConfig {
  readonly tunnelAddress: string
  readonly vswitch: TestSwitch
  /** A directory with programs that its agent prefers; there are none yet. */
  readonly programs: string
  /** Sends the agent a desired state, starting the agent if necessary. */
  want(items: readonly DesiredItem[], isCutOff?: boolean): void
  /** Returns when its agent is done with everything that it should do. */
  settled(): Promise<void>
  /** What its agent said last. */
  told(): TestAgentReport
  /** As `kill -9`. */
  killAgent(): Promise<void>
  plug(guest: GuestOptions): Promise<Guest>
  /** Processes of OVN that serve it, by the names of their pid files. */
  daemons(): ReadonlyMap<string, string>
  /** The number of updates written to OVN; available only while its daemons run. */
  written(): Promise<string>
  /** Everything dies at once; what is in files stays. */
  crash(): Promise<void>
  /** Open vSwitch starts, as its own service does at boot. */
  boot(): Promise<void>
  stop(): Promise<void>
}

/** Interconnected test nodes. */
export interface TestNodes {
  readonly hosts: readonly TestNode[]
  /** Sends each node a desired state, and resolves when all have applied it. */
  want(itemsOf: (node: TestNode) => readonly DesiredItem[]): Promise<void>
  stop(): Promise<void>
}

/** Creates nodes with Open vSwitch, but no agent yet. Without `names` they are h1, h2, … */
export async function createTestNodes(
  count: number,
  names: readonly string[] = [],
): Promise<TestNodes> {
  const wire = await createNamespace()
  await wire.run('ip', 'link', 'add', 'wire', 'mtu', '1600', 'type', 'bridge')
  await wire.run('ip', 'link', 'set', 'wire', 'up')

  const numbers = Array.from({ length: count }, (_, index) => index + 1)
  const hosts = await Promise.all(
    numbers.map((number) => createVmTestNode(number, names[number - 1] ?? `h${number}`, wire)),
  )

  return {
    hosts,
    async want(itemsOf) {
      for (const node of hosts) node.want(itemsOf(node))
      await Promise.all(hosts.map((node) => node.settled()))
    },
    async stop() {
      await Promise.all(hosts.map((node) => node.stop()))
      await wire.stop()
    },
  }
}

async function createVmTestNode(number: number, node: string, wire: Namespace): Promise<TestNode> {
  const vswitch = await createTestSwitch()
  const directory = mkdtempSync(join(tmpdir(), 'keelson-networks-'))
  const tunnelAddress = `10.77.0.${number}`
  const agentNode: TestAgentConfig = {
    node,
    switchSocket: vswitch.socket,
    stateDirectory: join(directory, 'state'),
    runDirectory: join(directory, 'run'),
  }

  const programs = join(directory, 'bin')
  mkdirSync(programs)

  const env = { ...process.env, PATH: `${programs}:${process.env.PATH}` }
  const guests = new Set<Guest>()
  let agent: ChildProcess | undefined
  let document = 0
  let told = NOTHING
  const peer = ['type', 'veth', 'peer', 'name', node, 'netns', String(wire.pid)]
  vswitch.ip('link', 'add', 'eth0', 'mtu', '1600', ...peer)
  vswitch.ip('link', 'set', 'eth0', 'up')
  await wire.run('ip', 'link', 'set', node, 'mtu', '1600', 'master', 'wire', 'up')

  const daemons = () => daemonsIn(agentNode.runDirectory)

  async function killAgent(): Promise<void> {
    if (agent) await endProcess(agent)

    agent = undefined
    told = NOTHING
  }

  async function crash(): Promise<void> {
    await killAgent()
    for (const pid of daemons().values()) process.kill(Number(pid), 'SIGKILL')
    await vswitch.kill('daemon')
    await vswitch.kill('server')
  }

  const host: TestNode = {
    ...agentNode,
    tunnelAddress,
    vswitch,
    programs,
    daemons,
    killAgent,
    crash,
    want(items, isCutOff = false) {
      agent ??= fork(join(import.meta.dirname, 'agent-main.ts'), [JSON.stringify(agentNode)], {
        execArgv: [],
        env,
      }).on('message', (message) => {
        told = message as TestAgentReport
      })
      agent.send({ number: ++document, items, isCutOff } satisfies TestAgentInput)
    },
    told: () => told,
    async settled() {
      const isDone = () =>
        told.document === document && told.observed.every(({ phase }) => phase !== 'Pending')

      for (const endsAt = Date.now() + PATIENCE_MS; !isDone(); await sleep(20)) {
        if (Date.now() > endsAt) throw new Error(`${node} is not done: ${JSON.stringify(told)}`)
      }
    },
    async written() {
      const remote = `--db=unix:${join(agentNode.runDirectory, 'nb.sock')}`
      return wire.run('ovn-nbctl', remote, 'get', 'NB_Global', '.', 'nb_cfg')
    },
    async plug(options) {
      const guest = await plugGuest(vswitch, join(directory, options.name), options)
      guests.add(guest)

      const unplug = async () => {
        if (guests.delete(guest)) await guest.unplug()
      }

      return { ...guest, unplug }
    },
    async boot() {
      await vswitch.start('server')
      vswitch.vsctl('--no-wait', 'init')
      await vswitch.start('daemon')

      // In the userspace datapath tunnels leave through a bridge that has the address.
      vswitch.vsctl(
        '--may-exist',
        'add-br',
        'br-phy',
        '--',
        'set',
        'Bridge',
        'br-phy',
        'datapath_type=netdev',
        '--',
        '--may-exist',
        'add-port',
        'br-phy',
        'eth0',
      )
      vswitch.ip('address', 'replace', `${tunnelAddress}/24`, 'dev', 'br-phy')
      vswitch.ip('link', 'set', 'br-phy', 'mtu', '1600', 'up')
    },
    async stop() {
      await Promise.all([...guests].map((guest) => guest.unplug()))
      await crash()
      await vswitch.stop()
      rmSync(directory, { recursive: true })
    },
  }

  await host.boot()
  return host
}

/** Gives both nodes a bridge to the same physical network. */
export function connectBridges(one: TestNode, other: TestNode): void {
  const peer = ['peer', 'name', 'street', 'netns', String(other.vswitch.pid)]
  one.vswitch.ip('link', 'add', 'street', 'type', 'veth', ...peer)

  for (const { vswitch } of [one, other]) {
    vswitch.ip('link', 'set', 'street', 'up')
    vswitch.vsctl(
      'add-br',
      'br-ext',
      '--',
      'set',
      'Bridge',
      'br-ext',
      'datapath_type=netdev',
      '--',
      'add-port',
      'br-ext',
      'street',
    )
  }
}

/** A stale PID file may name an unrelated process. */
function daemonsIn(directory: string): ReadonlyMap<string, string> {
  const files = existsSync(directory) ? readdirSync(directory) : []
  return new Map(
    files
      .filter((file) => file.endsWith('.pid'))
      .map((file) => [file.slice(0, -4), textOf(join(directory, file)).trim()] as const)
      .filter(([, pid]) => textOf(`/proc/${pid}/cmdline`).includes(directory)),
  )
}

function textOf(file: string): string {
  try {
    return readFileSync(file, 'utf8')
  } catch {
    return ''
  }
}
