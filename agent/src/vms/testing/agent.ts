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
  /** A sequence number, raised with each input. */
  readonly number: number
  readonly items: readonly DesiredItem[]
  readonly isCoordinatorConnected: boolean
  /** The access to each volume, by name. Unlisted volumes have no restrictions. */
  readonly standings: Readonly<Record<string, Partial<LocalVolumeAccess>>>
  /** Volumes whose writes reach no other node. */
  readonly apart?: readonly string[]
  /** Volumes that stop replicating once the migrating VM's QEMU has exited on this node. */
  readonly apartOnceGone?: readonly string[]
  /** Volumes of which a snapshot is being taken. */
  readonly still: readonly string[]
  /** Pauses the VMs of those volumes for at most this long. */
  readonly pauseMs?: number
}

export interface TestAgentReport {
  /** The `number` of the latest input that the agent has applied. */
  readonly document: number
  readonly observed: readonly ObservedItem[]
  /** The driver's capabilities, such as "machine". */
  readonly kinds: readonly string[]
}

/** An agent that starts when it is given a desired state. */
export interface TestAgent {
  /** Replaces the desired items. */
  want(...items: readonly DesiredItem[]): void
  /** Updates part of the desired state, and keeps the rest. */
  tell(change: Partial<Omit<TestAgentInput, 'number'>>): void
  /** The status reported for a VM since the latest desired state. */
  told(uid: string): ObservedItem | undefined
  /** Undefined while the agent is not running. */
  pid(): number | undefined
  /** The capabilities that the agent last reported. */
  kinds(): readonly string[]
  /** Like `kill -9`. The next agent process starts with `change` applied to its settings. */
  killAgent(change?: Partial<VmDriverDeps>): Promise<void>
}

/** The agent of a node, in the network namespace of the process `networkPid`. */
export function createTestAgent(
  initialDeps: Omit<VmDriverDeps, 'runner'>,
  networkPid = process.pid,
): TestAgent {
  let node = initialDeps
  let agent: ChildProcess | undefined
  let input: TestAgentInput = {
    number: 0,
    items: [],
    isCoordinatorConnected: true,
    // No volume has restricted access, and none is frozen for a snapshot.
    standings: {},
    still: [],
  }
  let report: TestAgentReport | undefined

  const sendInput: TestAgent['tell'] = (change) => {
    const standings = { ...input.standings, ...change.standings }
    input = { ...input, ...change, standings, number: input.number + 1 }
    agent ??= fork(join(import.meta.dirname, 'agent-main.ts'), [JSON.stringify(node)], {
      execPath: 'nsenter',
      execArgv: ['--net', `--target=${networkPid}`, process.execPath],
      env: { ...process.env, PATH: toolPath() },
    }).on('message', (message) => {
      report = message as TestAgentReport
    })
    agent.send(input)
  }

  return {
    tell: sendInput,
    want: (...items) => sendInput({ items }),
    // A report counts only once the agent has applied the latest input.
    told: (uid) =>
      report?.document === input.number
        ? report.observed.find((item) => item.uid === uid)
        : undefined,
    pid: () => agent?.pid,
    kinds: () => report?.kinds ?? [],
    async killAgent(change) {
      node = { ...node, ...change }
      const ended = agent && once(agent, 'exit')
      agent?.kill('SIGKILL')
      await ended
      agent = undefined
      report = undefined
    },
  }
}
