/** Controls a VM driver process from a test, and fakes the cluster around it. */
import { type ChildProcess, fork } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { toolPath } from '@keelson/shared/exec'
import type { DesiredItem, ObservedItem } from '@keelson/shared/model'
import type { LocalVolumeAccess } from '../../reconcile/index.ts'
import type { VmDriverDeps } from '../services.ts'

/** The full state that is sent to the agent each time. */
export interface TestAgentInput {
  readonly number: number
  readonly items: readonly DesiredItem[]
  readonly isCoordinatorConnected: boolean
  /** By volume; those that are not in it have nothing against anything. */
  readonly standings: Readonly<Record<string, Partial<LocalVolumeAccess>>>
  /** Volumes whose writes reach no other node. */
  readonly apart?: readonly string[]
  /** The same, from when a guest that leaves has ended here. */
  readonly apartOnceGone?: readonly string[]
  /** Volumes of which a snapshot is being taken. */
  readonly still: readonly string[]
  /** Pauses the VMs of those volumes for at most this long. */
  readonly pauseMs?: number
}

export interface TestAgentReport {
  /** Number of the agent's latest desired state. */
  readonly document: number
  readonly observed: readonly ObservedItem[]
  readonly kinds: readonly string[]
}

/** An agent that starts when it is given a desired state. */
export interface TestAgent {
  /** Gives it these items. */
  want(...items: readonly DesiredItem[]): void
  /** Updates part of the desired state, and keeps the rest. */
  tell(change: Partial<Omit<TestAgentInput, 'number'>>): void
  /** The status reported for a VM since the latest desired state. */
  told(uid: string): ObservedItem | undefined
  /** Undefined while it is not running. */
  pid(): number | undefined
  kinds(): readonly string[]
  /** As `kill -9`; the next one is started with `change`. */
  killAgent(change?: Partial<VmDriverDeps>): Promise<void>
}

/** The agent of a node, in the network namespace of the process `networkPid`. */
export function createTestAgent(
  first: Omit<VmDriverDeps, 'runner'>,
  networkPid = process.pid,
): TestAgent {
  let node = first
  let agent: ChildProcess | undefined
  let document: TestAgentInput = {
    number: 0,
    items: [],
    isCoordinatorConnected: true,
    standings: {},
    still: [],
  }
  let said: TestAgentReport | undefined

  const tell: TestAgent['tell'] = (change) => {
    const standings = { ...document.standings, ...change.standings }
    document = { ...document, ...change, standings, number: document.number + 1 }
    agent ??= fork(join(import.meta.dirname, 'agent-main.ts'), [JSON.stringify(node)], {
      execPath: 'nsenter',
      execArgv: ['--net', `--target=${networkPid}`, process.execPath],
      env: { ...process.env, PATH: toolPath() },
    }).on('message', (message) => {
      said = message as TestAgentReport
    })
    agent.send(document)
  }

  return {
    tell,
    want: (...items) => tell({ items }),
    told: (uid) =>
      said?.document === document.number ? said.observed.find((one) => one.uid === uid) : undefined,
    pid: () => agent?.pid,
    kinds: () => said?.kinds ?? [],
    async killAgent(change) {
      node = { ...node, ...change }
      const ended = agent && once(agent, 'exit')
      agent?.kill('SIGKILL')
      await ended
      agent = undefined
      said = undefined
    },
  }
}
