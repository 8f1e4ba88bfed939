/**
 * The mix that aims at the replica safety rule. It has no VMs. Faults strike right after DRBD changes
 * state, and the administrator retries each command until the first moment that it is allowed.
 */
import { sleep } from '@keelson/shared/runtime'
import type { Answer } from '../admin.ts'
import type { SimulatedHost } from '../host.ts'
import type { Repair } from '../injector.ts'
import { FAULTS } from './faults.ts'
import { COMMANDS, cancelOperation, OPERATIONS, type Subject } from './operations.ts'
import { anyNode, drawSubset, type Mix, pause, pick, type Run, repeat } from './run.ts'

const RETRY_MS = 500
const PATIENCE_MS = 10_000
/** Long enough for a node to go Offline, and then for healing to begin. */
const OUTAGE_MS = 30_000

const PARTITIONS = ['powerOff', 'isolate', 'cutReplication', 'cutLink'] as const
const OTHER_FAULTS = ['delayReports', 'cutControl', 'stopCoordinator', 'confirmOff'] as const

const ACTIONS: readonly ((run: Run, subject: Subject) => Promise<unknown>)[] = [
  OPERATIONS.VolumeMove,
  OPERATIONS.VolumeMove,
  OPERATIONS.ReplicaAdd,
  COMMANDS.removeReplica,
  cancelOperation,
  rollBack,
]

/** Two volumes that change their writer and their voters all the time. */
export const STORAGE_MIX: Mix = { drawVms: () => [], startActors }

function startActors(run: Run): Promise<unknown> {
  const { drbd, note, rng } = run.world
  const nextTransition = watchTransitions(run)

  const faults = [...drawSubset(rng, PARTITIONS, 0.5), pick(rng, OTHER_FAULTS)]
  const actions = drawSubset(rng, ACTIONS, 0.3)
  const durationMs = pick(rng, [OUTAGE_MS / 3, OUTAGE_MS, 2 * OUTAGE_MS])
  const destroyChance = pick(rng, [0, 0, 0.5])
  note(`DRBD ${drbd}; faults: ${[...new Set(faults)]}`)

  const inject = (node: string): Promise<Repair | undefined> | Repair | undefined =>
    FAULTS[pick(rng, faults)](run, node)

  /** The node fails before its report of the change has arrived. */
  async function interruptTransition(): Promise<void> {
    const node = await Promise.race([nextTransition(), pause(run, OUTAGE_MS)])
    if (!node || run.signal.aborted) return

    const repair = await inject(node)
    await pause(run, durationMs)
    repair?.()
  }

  /** One replica misses writes, and returns just after those that have them have failed. */
  async function leaveStaleReplica(): Promise<void> {
    const volume = pick(rng, run.volumes)
    const stale = pick(rng, [...holdersOf(run, volume), anyNode(run)])
    const repairStale = await inject(stale)
    await pause(run, OUTAGE_MS / 2)

    const others = holdersOf(run, volume).filter((node) => node !== stale)
    const repairs = run.signal.aborted
      ? []
      : others.map((node) => (rng.next() < destroyChance ? destroy(run, node) : inject(node)))
    await pause(run, 2_000)
    repairStale?.()

    await pause(run, durationMs)
    for (const repair of await Promise.all(repairs)) repair?.()
  }

  async function act(): Promise<void> {
    const volume = pick(rng, run.volumes)
    const record = run.world.state()?.volumes.get(volume)
    if (record) await pick(rng, actions)(run, { volume, record, vm: '', node: anyNode(run) })
  }

  return Promise.all([
    repeat(run, pick(rng, [5_000, 30_000]), interruptTransition),
    repeat(run, pick(rng, [10_000, 30_000]), leaveStaleReplica),
    repeat(run, pick(rng, [3_000, 10_000, 30_000]), act),
    ...run.volumes.map((volume) =>
      repeat(run, pick(rng, [4_000, 15_000, 60_000]), () => changeWriter(run, volume)),
    ),
  ])
}

/** The returned function waits for a node whose DRBD role, disk state or quorum changes. */
function watchTransitions({ world }: Run): () => Promise<string> {
  let check: (() => void) | undefined
  world.clock.afterEachStep(() => check?.())

  return () => {
    const field = pick(world.rng, ['role', 'role', 'disk', 'quorum'] as const)
    const read = ({ replicated }: SimulatedHost): string =>
      String(replicated.list().map((resource) => resource[field]))
    const host = pick(world.rng, world.hosts)
    const before = read(host)

    return new Promise((resolve) => {
      check = () => {
        if (read(host) === before) return
        check = undefined
        resolve(host.name)
      }
    })
  }
}

/** The running nodes that have the volume's data, or write to it. */
function holdersOf({ world }: Run, volume: string): string[] {
  const holds = ({ replicated }: SimulatedHost): boolean =>
    replicated
      .list()
      .some(
        ({ disk, name, role }) => name === volume && (disk === 'UpToDate' || role === 'Primary'),
      )

  return world.hosts.filter(holds).map(({ name }) => name)
}

/** Repeats a command while it is refused. */
async function insist({ signal, world }: Run, forMs: number, send: () => Answer): Promise<void> {
  const deadline = world.clock.now() + forMs

  while (!signal.aborted && world.clock.now() < deadline && (await send())) {
    await sleep(world.clock, world.rng.next() * RETRY_MS)
  }
}

async function changeWriter(run: Run, volume: string): Promise<void> {
  const { admin } = run
  await admin.send('DetachVolume', { volume, node: '' })
  await insist(run, PATIENCE_MS, () =>
    admin.send('AttachVolume', { volume, node: anyNode(run), sharedMs: 0, force: false }),
  )
}

/** A rollback needs a detached volume, which `changeWriter` leaves only for moments. */
async function rollBack(run: Run, subject: Subject): Promise<void> {
  const { admin } = run
  const { volume } = subject
  const snapshot = String(await OPERATIONS.SnapshotCreate(run, subject))

  await admin.send('DetachVolume', { volume, node: '' })
  await insist(run, PATIENCE_MS, () => admin.send('RollbackSnapshot', { snapshot }))
}

/** At most one node is destroyed. The administrator deletes it, but accepts no data loss. */
async function destroy(run: Run, node: string): Promise<undefined> {
  if (run.destroyedNode !== undefined) return
  run.destroyedNode = node
  run.faults.destroy(node)

  await insist(run, OUTAGE_MS, () => run.admin.send('LoseNode', { node, acceptDataLoss: false }))
}
