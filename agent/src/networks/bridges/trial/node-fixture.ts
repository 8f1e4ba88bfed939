/**
 * Test fixture: a node whose only link leads to a fake coordinator. Links, switch, agent and server
 * run in their own network namespaces.
 */
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readlinkSync, rmSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import { createTestSwitch, type TestSwitch, until } from '../switch-fixture.ts'

/** What the agent's process is started with. */
export interface AgentOptions {
  readonly socket: string
  /** Directory of links, as /sys/class/net is. */
  readonly links: string
  readonly path: string
  readonly servers: readonly string[]
  readonly patienceMs: number
  /** It dies instead of taking this step; 0 for never. */
  readonly diesAt: number
  /** The test computer's own network namespace, in which the agent must not run. */
  readonly forbiddenNamespace: string
}
/** The desired state sent to the agent process. */
export interface TestAgentInput {
  readonly number: number
  readonly items: readonly DesiredItem[]
}
/** The agent's report on the input with this number. */
export interface TestAgentReport {
  readonly number: number
  readonly items: readonly ObservedItem[]
}

const COORDINATOR = '192.0.2.1'
const PORT = 7443
const LISTEN = `require('net').createServer((one) => one.end()).listen(${PORT}, '${COORDINATOR}', () => console.log('listening'))`

/** A test node for bridge trials. */
export interface TrialNode {
  readonly vswitch: TestSwitch
  /** Starts the agent, which dies instead of taking step `diesAt`. */
  startAgent(diesAt?: number): void
  /** Sends SIGKILL by default, and resolves when the agent has exited. */
  endAgent(signal?: NodeJS.Signals): Promise<void>
  /** Whether the agent has ended by itself. */
  hasDied(): boolean
  want(items: readonly DesiredItem[]): void
  /** How what is wanted now fares. */
  told(): readonly ObservedItem[]
  /** Cuts the way to the coordinator somewhere behind the first switch, or mends it. */
  cut(): void
  mend(): void
  /** Applies the node's own network configuration to eth0. */
  configure(): void
  /** Addresses and routes of a link, in order. */
  carriedBy(link: string): readonly string[]
  /** Whether the node can open a new connection to the coordinator. */
  reaches(): boolean
  stop(): Promise<void>
}

/** Starts the node and coordinator, but not the agent. */
export async function createTrialNode(patienceMs: number): Promise<TrialNode> {
  const vswitch = await createTestSwitch()
  await vswitch.start('server')
  await vswitch.start('daemon')
  vswitch.vsctl('--no-wait', 'init')

  const { ip } = vswitch
  const outside = spawn('unshare', ['--net', 'sleep', '3600'], { stdio: 'ignore' })
  await until(() => readlinkSync(`/proc/${outside.pid}/exe`).endsWith('sleep'))

  const into = (pid: number | undefined) => ['--net', `--target=${pid}`]
  const there = (...args: string[]) => execFileSync('nsenter', [...into(outside.pid), ...args])
  ip('link', 'add', 'eth0', 'type', 'veth', 'peer', 'name', 'far', 'netns', `${outside.pid}`)

  // The userspace datapath does not finish checksums that were left to the hardware.
  execFileSync('nsenter', [...into(vswitch.pid), 'ethtool', '-K', 'eth0', 'tx', 'off'])
  there('ethtool', '-K', 'far', 'tx', 'off')
  there('ip', 'link', 'set', 'far', 'up')

  const mend = () => void there('ip', 'address', 'replace', `${COORDINATOR}/24`, 'dev', 'far')
  mend()

  const server = spawn('nsenter', [...into(outside.pid), process.execPath, '-e', LISTEN])
  await once(server.stdout, 'data')

  const directory = dirname(vswitch.socket)
  const options = {
    socket: vswitch.socket,
    patienceMs,
    servers: [`${COORDINATOR}:${PORT}`],
    path: join(directory, 'bridge-trial.json'),
    links: join(`/proc/${vswitch.pid}/root`, directory, 'sys/class/net'),
    forbiddenNamespace: readlinkSync('/proc/self/ns/net'),
  }

  let agent: ChildProcess | undefined
  let told: TestAgentReport | undefined
  let number = 0

  const show = (...args: string[]) => ip(...args).split('\n')
  const node: TrialNode = {
    vswitch,
    startAgent(diesAt = 0) {
      // Two agents would overwrite each other's reports.
      agent?.removeAllListeners('message').kill('SIGKILL')
      told = undefined
      const main = join(import.meta.dirname, 'agent-main.ts')
      const args = [process.execPath, main, JSON.stringify({ ...options, diesAt })]
      agent = spawn('nsenter', [...into(vswitch.pid), ...args], {
        stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      }).on('message', (message) => {
        told = message as TestAgentReport
      })
    },
    async endAgent(signal = 'SIGKILL') {
      const child = agent
      agent = undefined
      if (!child || child.exitCode !== null || child.signalCode !== null) return

      child.kill(signal)
      await once(child, 'exit')
    },
    hasDied: () => agent?.signalCode !== null,
    want: (items) => void agent?.send({ number: ++number, items } satisfies TestAgentInput),
    told: () => (told?.number === number ? told.items : []),
    cut: () => void there('ip', 'address', 'delete', `${COORDINATOR}/24`, 'dev', 'far'),
    mend,
    configure() {
      ip('link', 'set', 'eth0', 'up')
      ip('address', 'replace', '192.0.2.7/24', 'broadcast', '192.0.2.255', 'dev', 'eth0')
      ip('address', 'replace', '192.0.2.8/24', 'dev', 'eth0')
      ip('address', 'replace', '2001:db8::7/64', 'dev', 'eth0', 'nodad')
      ip('route', 'replace', 'default', 'via', '192.0.2.254', 'dev', 'eth0', 'metric', '100')

      const office = ['198.51.100.0/24', 'via', '192.0.2.253', 'dev', 'eth0', 'table', '100']
      ip('route', 'replace', ...office, 'proto', 'static', 'mtu', '1400', 'onlink')
      ip('-6', 'route', 'replace', 'default', 'via', '2001:db8::1', 'dev', 'eth0')
    },
    carriedBy: (link) =>
      [
        ...show('-oneline', 'address', 'show', 'scope', 'global', 'dev', link),
        ...show('-4', 'route', 'show', 'table', 'all', 'dev', link),
        ...show('-6', 'route', 'show', 'table', 'all', 'dev', link),
      ]
        .map((line) => line.replace(/^\d+: /, '').trim())
        .filter((line) => line !== '' && !/fe80|ff00/.test(line))
        .sort(),
    reaches() {
      const script = `require('net').connect(${PORT}, '${COORDINATOR}', () => process.exit(0)); setTimeout(() => process.exit(1), 1500)`
      try {
        execFileSync('nsenter', [...into(vswitch.pid), process.execPath, '-e', script], {
          stdio: 'ignore',
        })

        return true
      } catch {
        return false
      }
    },
    async stop() {
      await node.endAgent()
      server.kill('SIGKILL')
      outside.kill('SIGKILL')
      await vswitch.stop()
      rmSync(directory, { recursive: true, force: true })
    },
  }

  node.configure()
  return node
}
