/** One seed with overlapping faults: a few volumes and VMs that are written all the time. */

import { seededRng } from '@keelson/shared/runtime'
import { startCluster } from '../cluster.ts'
import type { Repair } from '../injector.ts'
import { drawClass, remoteClassCommand } from '../local-access.ts'
import type { Verdict } from '../simulate.ts'
import {
  deleteDestroyedNode,
  deleteVolumes,
  finishTransfers,
  forceAfterUnprovenDeletion,
  releaseVolumes,
} from './cleanup.ts'
import { FAULTS } from './faults.ts'
import { checkFailover, checkRepaired, fenceIfRequired } from './liveness.ts'
import { COMMANDS, cancelOperation, OPERATIONS, pickSubject, reattach } from './operations.ts'
import { anyNode, drawSubset, type Mix, pause, pick, type Run, repeat } from './run.ts'

const ACTIONS = { ...OPERATIONS, ...COMMANDS }
const MOVES = ['VolumeMove', 'VirtualMachineMove'] as const
const STEP_MS = 2_000
const SETUP_MS = 12_000
/** Longer than the 10 minutes after which a live migration gives up. */
const RECOVERY_MS = 720_000
/** Long enough for a failover, and for healing to begin. */
const FAILOVER_MS = 50_000
/** How long a check must keep passing. By then, every node has noticed the last change. */
const STABLE_MS = 10_000

type FaultName = keyof typeof FAULTS

const FAULT_NAMES = Object.keys(FAULTS) as FaultName[]

const STORE_LOSSES: readonly FaultName[] = ['loseAndRecover', 'rollBackAndRecover']

/** Every fault and every operation. */
export const GENERAL_MIX: Mix = mixOf(FAULT_NAMES)

const NODE_FAULTS = FAULT_NAMES.filter((name) => !STORE_LOSSES.includes(name))

/** The same, but the store is never lost or rolled back. */
export const MIX_WITHOUT_RESTORES: Mix = mixOf(NODE_FAULTS)

/** The same again, but VMs and replicas move all the time, and half of the clusters have 8.4. */
export const MOVES_MIX: Mix = {
  ...MIX_WITHOUT_RESTORES,
  drawDrbd: (rng) => pick(rng, [8, 9] as const),
  startActors: (run) => startActors(run, NODE_FAULTS, { movesAlways: true }),
}

/** The same as the first, but every seed loses its store, often several times. */
export const RECOVERY_MIX: Mix = {
  ...GENERAL_MIX,
  startActors: (run) => Promise.all([GENERAL_MIX.startActors(run), loseStores(run)]),
}

function mixOf(faults: readonly FaultName[]): Mix {
  return {
    drawVms: (rng) => pick(rng, [['web'], ['web', 'db']]),
    startActors: (run) => startActors(run, faults),
  }
}

/** Half of the losses strike during a command. */
function loseStores(run: Run): Promise<void> {
  const { admin, world } = run
  return repeat(run, 60_000, async () => {
    if (world.rng.next() < 0.5) {
      await Promise.race([admin.nextCommand(), pause(run, 20_000)])
      await pause(run, pick(world.rng, [20, 200, 2_000]))
    }

    await FAULTS[pick(world.rng, STORE_LOSSES)](run, anyNode(run))
  })
}

let runs = 0

/** Runs a seed, and stops at its first problem. */
export async function simulateOverlapping(
  seed: number,
  faultMs: number,
  { isSafetyOnly = false, mix = GENERAL_MIX } = {},
): Promise<Verdict> {
  const rng = seededRng(~seed)
  const nodes = pick(rng, [3, 3, 4, 4, 5])
  const cluster = await startCluster(seed, { nodes, drbd: mix.drawDrbd?.(rng) })
  const { world } = cluster
  const end = new AbortController()
  let names = 0
  const run: Run = {
    ...cluster,
    number: ++runs,
    signal: end.signal,
    isSafetyOnly,
    volumes: ['v1', 'v2'],
    vms: mix.drawVms(world.rng),
    newName: (prefix) => `${prefix}-${++names}`,
  }

  const onCrash = (error: unknown): void =>
    world.report(`unexpected: ${error instanceof Error ? error.stack : error}`)

  process.on('unhandledRejection', onCrash)
  await runPhases(run, mix, faultMs, end).catch(onCrash)
  process.off('unhandledRejection', onCrash)

  if (world.problems.size > 0) noteFinalState(run)
  return {
    problems: [...world.problems],
    trace: world.history(),
    writes: world.journal.count,
    operations: [...(world.state()?.operations.values() ?? [])].map(({ kind }) => kind),
  }
}

async function runPhases(run: Run, mix: Mix, faultMs: number, end: AbortController): Promise<void> {
  const { complete, faults, world } = run
  const { clock, problems, rng } = world

  await complete(createWorkloads(run))
  await clock.run(SETUP_MS)

  const actors = mix.startActors(run)
  for (let elapsedMs = 0; elapsedMs < faultMs; elapsedMs += STEP_MS) {
    await clock.run(STEP_MS)
    if (problems.size > 0) return
  }

  // Actors finish their last commands, for which they need a coordinator.
  end.abort()
  faults.repair((nodes) => nodes.length === 0)
  await complete(actors)

  // One node keeps its faults and gets another, which parts it from its peers.
  const broken = run.destroyedNode ?? run.guestsOf(pick(rng, run.vms))[0] ?? busyNode(run)
  const breakNode = pick(rng, [faults.powerOff, faults.isolate, faults.cutReplication])
  breakNode(broken)
  faults.repair((nodes) => !nodes.includes(broken))
  world.note(`only ${broken} stays broken`)

  await expectFailover(run, broken, { mayAwaitProof: true })
  if (problems.size > 0) return

  const awaitedProof = !run.isSafetyOnly && checkFailover(run, broken).length > 0

  faults.repair()
  world.note('everything is repaired')
  await clock.run(STABLE_MS)

  const lost = run.destroyedNode ? await complete(deleteDestroyedNode(run, broken)) : []
  await expectEventually(run, async () => {
    await Promise.all([finishTransfers(run), releaseVolumes(run), deleteVolumes(run, lost)])
    await forceAfterUnprovenDeletion(run)
    return checkRepaired(run)
  })

  if (problems.size > 0 || !awaitedProof || run.destroyedNode) return

  // Only overlapping faults excuse a wait for proof, so the same fault alone must not cause one.
  breakNode(broken)
  world.note(`${broken} breaks again`)
  await expectFailover(run, broken, { mayAwaitProof: false })
}

function expectFailover(
  run: Run,
  broken: string,
  options: { mayAwaitProof: boolean },
): Promise<void> {
  return expectEventually(run, async () => {
    await fenceIfRequired(run, broken)
    return checkFailover(run, broken, options)
  })
}

async function createWorkloads(run: Run): Promise<void> {
  const { admin, vms, volumes, world } = run
  const replicas = (): number =>
    pick(world.rng, world.drbd === 8 ? [1, 2, 2, 2] : [1, 2, 2, 2, 2, 3, 3])

  const disks = () => ({ storageClass: drawClass(world), hasDataDisk: world.rng.next() < 0.3 })

  await admin.sendCommand(remoteClassCommand)
  const refusals = await Promise.all([
    ...volumes.map((name) =>
      admin.createVolume(name, { replicas: replicas(), storageClass: drawClass(world) }),
    ),
    ...vms.map((name) => admin.createVm(name, replicas(), [], disks())),
  ])

  for (const refusal of refusals) {
    if (refusal) throw refusal
  }
}

/** Draws the seed's faults, work and rates, and runs them until the run's signal aborts. */
function startActors(
  run: Run,
  faultNames: readonly FaultName[],
  { movesAlways = false } = {},
): Promise<unknown> {
  const { admin, signal, world } = run
  const { rng } = world
  const keysOf = <T extends object>(table: T) => Object.keys(table) as (keyof T)[]

  // Every seed has partitions and membership changes, where most bugs have been.
  const faults = [
    ...drawSubset(rng, faultNames, 0.15),
    ...drawSubset(rng, ['powerOff', 'isolate', 'cutReplication', 'cutLink'] as const, 0.4),
  ]

  const actions = [
    ...drawSubset(rng, keysOf(ACTIONS), 0.12),
    ...drawSubset(rng, MOVES, 0.4),
    ...(movesAlways ? MOVES.flatMap((move) => Array<typeof move>(4).fill(move)) : []),
  ]

  const [gapMs, durationMs] = [
    pick(rng, [10_000, 25_000, 60_000]),
    pick(rng, [10_000, 30_000, 90_000]),
  ]

  const actionGapsMs = movesAlways ? [3_000, 6_000] : [6_000, 20_000]
  const cancelChance = pick(rng, [0, 0.2, 0.7])
  world.note(`DRBD ${world.drbd}; faults: ${[...new Set(faults)]}; work: ${[...new Set(actions)]}`)

  /** Half of the faults strike during a command, on the node that it names. */
  async function awaitVictim(): Promise<string> {
    if (rng.next() < 0.5) return anyNode(run)

    const command = await Promise.race([admin.nextCommand(), pause(run, gapMs)])
    await pause(run, pick(rng, [20, 200, 2_000]))
    const named = world.hosts.find(({ name }) => command && Object.values(command).includes(name))
    return named?.name ?? busyNode(run)
  }

  /** Often a writer fails just before a node that has missed its writes returns. */
  async function injectFaults(): Promise<void> {
    let repairPrevious: Repair | undefined

    for (let node = await awaitVictim(); !signal.aborted; node = busyNode(run)) {
      const injected = FAULTS[pick(rng, faults)](run, node)
      await pause(run, 2_000)
      repairPrevious?.()

      repairPrevious = await injected
      await pause(run, durationMs)
      if (!signal.aborted && rng.next() < 0.6) return repairPrevious?.()
    }
  }

  async function act(): Promise<void> {
    const subject = pickSubject(run)
    if (rng.next() < cancelChance) void cancelOperation(run)
    if (subject) await ACTIONS[pick(rng, actions)](run, subject)

    await finishTransfers(run)
  }

  return Promise.all([
    ...Array.from({ length: pick(rng, [1, 2, 2, 3]) }, () => repeat(run, gapMs, injectFaults)),
    ...Array.from({ length: 2 }, () => repeat(run, pick(rng, actionGapsMs), act)),
    repeat(run, pick(rng, [2_000, 8_000]), () => reattach(run)),
  ])
}

/** A node that is Primary for some volume, if there is one. */
function busyNode(run: Run): string {
  const { hosts, rng } = run.world
  const busy = hosts.filter(({ replicated }) =>
    replicated.list().some(({ role }) => role === 'Primary'),
  )

  return pick(rng, busy.length > 0 ? busy : hosts).name
}

/** Runs until the check has passed for a while. Otherwise reports what it found last. */
async function expectEventually(run: Run, check: () => Promise<string[]>): Promise<void> {
  const { clock, problems, report } = run.world
  if (run.isSafetyOnly) return clock.run(FAILOVER_MS)

  const deadline = clock.now() + RECOVERY_MS
  for (let failedAt = clock.now(); clock.now() < failedAt + STABLE_MS && problems.size === 0;) {
    await clock.run(STEP_MS)
    const found = await run.complete(check())
    if (found.length > 0) failedAt = clock.now()
    if (clock.now() >= deadline) found.forEach(report)
  }
}

function noteFinalState({ world }: Run): void {
  const state = world.state()
  for (const { meta, status } of [
    ...(state?.volumes.values() ?? []),
    ...(state?.virtualMachines.values() ?? []),
  ]) {
    world.note(`STATUS ${meta.name} ${JSON.stringify(status)}`)
  }

  for (const host of world.hosts) {
    for (const { disk, name, peers, quorum, role } of host.replicated.list()) {
      const links = peers.map(
        (peer) => `${peer.node}:${peer.connection}/${peer.replication}/${peer.outOfSyncBytes}`,
      )

      world.note(
        `DRBD ${name} on ${host.name}: ${role} ${disk} quorum=${quorum} ${links.join(' ')}`,
      )
    }
  }
}
