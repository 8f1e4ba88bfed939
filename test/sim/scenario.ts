/**
 * Runs a scripted sequence of commands and faults under the simulation's safety checks. Any change
 * to the code gives a seed another history, so a failure is kept as a scenario instead.
 */

import type { Command, CommandFields } from '@keelson/coordinator/kinds'
import type { StateView } from '@keelson/coordinator/state'
import { DEFAULT_LIMITS } from '../../coordinator/src/server/terms.ts'
import type { Answer, VolumeLayout } from './admin.ts'
import { checkDesiredStates } from './checks.ts'
import { type Cluster, startCluster } from './cluster.ts'
import type { DiskOptions } from './machines.ts'
import type { WorldOptions } from './world.ts'

/** A cluster whose clock runs only during these calls. Each throws once a safety check fails. */
export interface Scenario extends Cluster {
  /** The coordinator's records. */
  state(): StateView
  /** Throws if the command is refused. */
  run<T extends Command['type']>(type: T, fields: CommandFields<T>): Promise<void>
  /** Returns the refusal, if any. */
  attempt<T extends Command['type']>(type: T, fields: CommandFields<T>): Answer
  /** Waits until the volume is Ready. */
  createVolume(name: string, layout: VolumeLayout): Promise<void>
  /** Waits until the guest writes to its volume "NAME-root", and returns its node. */
  createVm(
    name: string,
    replicas: number,
    nodes?: readonly string[],
    disks?: DiskOptions,
  ): Promise<string>
  wait(durationMs: number): Promise<void>
  /** Returns the time that it took in milliseconds. Throws after five minutes. */
  until(condition: () => unknown, stepMs?: number): Promise<number>
}

/** The defaults are three nodes, DRBD 9 and seed 1. Replicas are rebuilt after 15 s offline. */
export interface ScenarioOptions extends WorldOptions {
  readonly seed?: number
}

const UNTIL_MS = 300_000
const TRACE_LINES = 80

/** Runs a script. Its error ends with the last lines of the cluster's history. */
export async function runScenario(
  { seed = 1, ...options }: ScenarioOptions,
  script: (scenario: Scenario) => Promise<void>,
): Promise<void> {
  const cluster = await startCluster(seed, { nodes: 3, drbd: 9, ...options })
  const scenario = createScenario(cluster)

  try {
    // A coordinator that has just started is slower to mark a node Offline.
    await scenario.wait(DEFAULT_LIMITS.startGraceMs)
    await script(scenario)
    await scenario.wait(0)

    const unsent = checkDesiredStates(cluster.world)
    if (unsent.length > 0) throw new Error(unsent.join('\n'))
  } catch (error) {
    const trace = cluster.world.history().slice(-TRACE_LINES).join('\n')
    if (error instanceof Error) error.message += `\n\n${trace}`
    throw error
  }
}

function createScenario(cluster: Cluster): Scenario {
  const { admin, complete, world } = cluster
  const state = (): StateView => world.state()!

  async function wait(durationMs: number): Promise<void> {
    await world.clock.run(durationMs)
    if (world.problems.size > 0) throw new Error([...world.problems].join('\n'))
  }

  async function until(condition: () => unknown, stepMs = 100): Promise<number> {
    for (let elapsedMs = 0; elapsedMs < UNTIL_MS; elapsedMs += stepMs) {
      if (condition()) return elapsedMs

      await wait(stepMs)
    }

    throw new Error(`timed out waiting for ${condition}`)
  }

  async function requireAccepted(answer: Answer): Promise<void> {
    const refusal = await complete(answer)
    if (refusal) throw refusal
  }

  const untilReady = (volume: string): Promise<number> =>
    until(() => state().volumes.get(volume)?.status.phase === 'Ready')

  return {
    ...cluster,
    state,
    wait,
    until,
    run: (type, fields) => requireAccepted(admin.send(type, fields)),
    attempt: (type, fields) => complete(admin.send(type, fields)),
    async createVolume(name, layout) {
      await requireAccepted(admin.createVolume(name, layout))
      await untilReady(name)
    },
    async createVm(name, replicas, nodes, disks) {
      await requireAccepted(admin.createVm(name, replicas, nodes, disks))
      await until(() => cluster.isWriting(name))
      await untilReady(`${name}-root`)
      return cluster.guestsOf(name)[0]!
    },
  }
}
