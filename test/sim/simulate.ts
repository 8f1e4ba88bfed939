/** One seed with sequential faults: clients create, change and delete many resources. */

import { createSnapshotCommand } from '@keelson/coordinator/kinds'
import { KeelsonError } from '@keelson/shared/errors'
import { checkBridges } from './bridges.ts'
import { checkDesiredStates, checkLosses, checkWorld } from './checks.ts'
import { runEngine } from './engine.ts'
import { confirmOff, heal, type Loss, loseSnapshots, runFaults } from './faults.ts'
import { runUntilIdle } from './idle.ts'
import { remoteClassCommand, watchLocalAccess } from './local-access.ts'
import { deleteLostNode, destroyNode } from './node-loss.ts'
import { checkRecovery, watchReplicaRemovals } from './node-loss-checks.ts'
import { type Expectations, request } from './request.ts'
import { checkRouting } from './routing.ts'
import { setUpWorld } from './set-up.ts'
import { watchSoleCopies } from './sole-copies.ts'
import { createUsers } from './users.ts'
import { runClient } from './workload.ts'
import { createWorld, type World } from './world.ts'

/** What a run found. */
export interface Verdict {
  readonly problems: readonly string[]
  readonly trace: readonly string[]
  /** The kinds of the operations that started. */
  readonly operations: readonly string[]
  /** The number of acknowledged writes. */
  readonly writes: number
}

const CLIENTS = 3
const SETUP_MS = 5_000
/** Virtual time under faults, and after healing. */
const CHAOS_MS = 120_000
const CALM_MS = 300_000
/** After each step of the administrator who removes a destroyed node. */
const RECOVERY_MS = 120_000
/** In the other seeds, all nodes return. */
const NODE_LOSS_CHANCE = 0.8
/** For the last snapshots to be taken. */
const SNAPSHOT_MS = 10_000
/** After snapshots were lost: without a coordinator, and with one. */
const LOSS_MS = 60_000

/** Simulates the world of a seed. A shorter `chaosMs` gives a smaller cluster and a faster run. */
export async function simulate(seed: number, chaosMs = CHAOS_MS): Promise<Verdict> {
  const world = createWorld(seed)
  const expectations: Expectations = new Map()
  const problems: string[] = []
  let losses: readonly Loss[] = []
  let deadNode: string | undefined
  const abort = new AbortController()
  const ending = new AbortController()

  const fail = (error: unknown) => {
    const known = error instanceof Error ? (error.stack ?? error.message) : String(error)
    problems.push(`unexpected: ${known}`)
    abort.abort(error)
  }

  watchSoleCopies(world)
  watchLocalAccess(world)

  const users = createUsers(world)
  const setUp = setUpWorld(world).then(() =>
    request(world, ({ admission }) => remoteClassCommand(admission)),
  )

  setUp.catch(fail)
  await world.clock.run(SETUP_MS)

  if (problems.length === 0) {
    const clients = Array.from({ length: CLIENTS }, (_, index) =>
      runClient(world, expectations, `c${index}`, abort.signal).catch(fail),
    )

    users.run(abort.signal).catch(fail)
    runEngine(world, ending.signal).catch(fail)

    const faults = runFaults(world, abort.signal).catch(fail)
    if (world.rng.next() < NODE_LOSS_CHANCE) {
      world.clock.after(chaosMs * (0.2 + 0.8 * world.rng.next()), () => {
        deadNode = destroyNode(world)
        watchReplicaRemovals(world, deadNode, (problem) => problems.push(problem))
      })
    }

    await world.clock.run(chaosMs)
    abort.abort(new KeelsonError('CANCELLED', 'the end of chaos'))
    faults
      .then(() => heal(world))
      .then(() => users.leave())
      .catch(fail)

    let waiting = clients.length
    for (const client of clients) client.then(() => waiting--)
    await runUntilIdle(world, CALM_MS, () => {
      if (waiting > 0) return ['clients wait']
      return deadNode
        ? checkRecovery(world, { name: deadNode, isConfirmedOff: false })
        : checkWorld(world, expectations)
    })
    noteUnreadyVolumes(world)
    if (waiting > 0) problems.push(`${waiting} clients still wait for an answer`)
    if (deadNode) problems.push(...(await recover(world, expectations, deadNode, fail)))

    problems.push(...checkWorld(world, expectations), ...users.problems())
    problems.push(
      ...(await checkBridges(world)),
      ...checkRouting(world),
      ...checkDesiredStates(world),
    )
    losses = await loseEverywhere(world, expectations, fail)
    problems.push(...checkLosses(world, losses))
  }

  ending.abort(new KeelsonError('CANCELLED', 'the end'))

  const operations = [...(world.state()?.operations.values() ?? [])].map(({ kind }) => kind)
  const trace = world.history()
  const end = world.close()
  await world.clock.run(10_000)
  await end
  return {
    problems: [...world.problems, ...problems],
    trace,
    operations,
    writes: world.journal.count,
  }
}

/** Checks the cluster before anyone helps and after `node confirm-off`, then deletes the node. */
async function recover(
  world: World,
  expectations: Expectations,
  name: string,
  fail: (error: unknown) => void,
): Promise<string[]> {
  const problems = checkRecovery(world, { name, isConfirmedOff: false })
  if (world.rng.next() < 0.5) {
    confirmOff(world, name).catch(fail)
    const check = (): string[] => checkRecovery(world, { name, isConfirmedOff: true })
    await runUntilIdle(world, RECOVERY_MS, check)
    noteUnreadyVolumes(world)
    problems.push(...check())
  }

  deleteLostNode(world, expectations, name).catch(fail)
  await runUntilIdle(world, RECOVERY_MS, () => checkWorld(world, expectations))
  noteUnreadyVolumes(world)
  if (world.state()?.nodes.has(name)) problems.push(`${name} could not be deleted`)
  return problems
}

function noteUnreadyVolumes(world: World): void {
  for (const { meta, status } of world.state()?.volumes.values() ?? []) {
    if (status.phase !== 'Ready') {
      world.note(`status of volume/${meta.name}: ${JSON.stringify(status)}`)
    }
  }
}

/** Every host takes snapshots, loses one, and has to say so, first to itself and then to others. */
async function loseEverywhere(
  world: World,
  expectations: Expectations,
  fail: (error: unknown) => void,
): Promise<readonly Loss[]> {
  for (const { kind, name, state } of expectations.values()) {
    if (kind !== 'volume' || state !== 'present') continue

    const named = { name: `${name}-last`, labels: {}, dryRun: false }
    request(world, ({ admission }) =>
      createSnapshotCommand(admission, 'user/sim', named, name),
    ).catch(fail)
  }

  await world.clock.run(SNAPSHOT_MS)

  const losses = loseSnapshots(world)
  await world.clock.run(LOSS_MS)
  heal(world).catch(fail)
  await runUntilIdle(world, LOSS_MS, () => checkLosses(world, losses))
  return losses
}
