/**
 * The mix that aims at the replica safety rule. It has no VMs. Faults strike right after DRBD
 * changes state, and the administrator retries an attach until the first moment that it is allowed.
 */
import { createSnapshotCommand } from '@keelson/coordinator/kinds'
import { sleep } from '@keelson/shared/runtime'
import { ACTOR, type Answer } from '../admin.ts'
import type { SimulatedHost } from '../host.ts'
import { all, type Repair } from '../injector.ts'
import { request } from '../request.ts'
import { FAULTS } from './faults.ts'
import { cancelOperation, OPERATIONS, type Subject } from './operations.ts'
import { anyNode, drawSubset, type Mix, pause, pick, type Run, repeat } from './run.ts'

const RETRY_MS = 500
/** Long enough for a write. */
const WRITE_MS = 3_000
const PATIENCE_MS = 10_000
/** Long enough for a node to go Offline, and then for healing to begin. */
const OUTAGE_MS = 30_000

const PARTITIONS = ['powerOff', 'isolate', 'isolate', 'cutReplication'] as const
const OTHER_FAULTS = [
  'cutLink',
  'delayReports',
  'cutControl',
  'stopCoordinator',
  'confirmOff',
] as const

const ACTIONS: readonly ((run: Run, subject: Subject) => Promise<unknown>)[] = [
  OPERATIONS.VolumeMove,
  OPERATIONS.VolumeMove,
  OPERATIONS.ReplicaAdd,
  removeReplica,
  cancelOperation,
]

const STEPS = [interruptPromotion, interruptSync, leaveStaleReplica, interruptHandover]

type Resource = ReturnType<SimulatedHost['replicated']['list']>[number]

const isPrimary = ({ role }: Resource): boolean => role === 'Primary'
const isUpToDate = ({ disk }: Resource): boolean => disk === 'UpToDate'
const isSyncSource = ({ peers }: Resource): boolean =>
  peers.some(({ replication }) => replication === 'SyncSource')

/** Two volumes that change their writer and their replicas all the time. */
export const STORAGE_MIX: Mix = { drawVms: () => [], startActors }

/** What a seed has drawn. */
interface StorageRun extends Run {
  readonly mayDestroy: boolean
  partition(node: string): Repair
  /** Lets an outage last, and then ends it. */
  repairLater(repair: Repair | undefined): Promise<void>
  act(volume: string): Promise<void>
  /** Resolves in the very step in which the condition becomes true, or after a timeout. */
  when(condition: () => boolean): Promise<unknown>
}

function startActors(base: Run): Promise<unknown> {
  const run = drawStorageRun(base)
  const { rng } = run.world

  // The steps on one volume follow each other, and overlap with those on the other.
  const steps = [interruptRollback, ...STEPS, ...drawSubset(rng, STEPS, 0.6)]
  const workOn = (volume: string): Promise<void> =>
    repeat(run, pick(rng, [1_000, 4_000]), () => pick(rng, steps)(run, volume))

  const fault = FAULTS[pick(rng, OTHER_FAULTS)]
  return Promise.all([
    ...run.volumes.map(workOn),
    repeat(run, 4 * OUTAGE_MS, async () => run.repairLater(await fault(run, anyNode(run)))),
  ])
}

function drawStorageRun(run: Run): StorageRun {
  const { clock, drbd, note, rng, state } = run.world
  const partitions = drawSubset(rng, PARTITIONS, 0.6)
  const actions = drawSubset(rng, ACTIONS, 0.6)
  const durationMs = pick(rng, [OUTAGE_MS / 3, OUTAGE_MS, OUTAGE_MS])
  note(`DRBD ${drbd}; faults: ${[...new Set(partitions)]}`)

  const watchers = new Set<() => void>()
  clock.afterEachStep(() => {
    for (const check of watchers) check()
  })

  return Object.assign(run, {
    mayDestroy: rng.next() < 0.5,
    partition: (node: string) => FAULTS[pick(rng, partitions)](run, node),
    repairLater: (repair: Repair | undefined) => pause(run, durationMs).then(repair),
    async act(volume: string) {
      const record = state()?.volumes.get(volume)
      if (!record || run.signal.aborted) return

      await pick(rng, actions)(run, { volume, record, vm: '', node: anyNode(run) })
    },
    async when(condition: () => boolean) {
      const { promise, resolve } = Promise.withResolvers<void>()
      const check = (): void => (condition() ? resolve() : undefined)

      watchers.add(check)
      await Promise.race([promise, pause(run, PATIENCE_MS)])
      watchers.delete(check)
    },
  })
}

/** The nodes on which the volume's DRBD resource is in such a state. */
function nodesWhere(
  { world }: Run,
  volume: string,
  has: (resource: Resource) => boolean,
): string[] {
  return world.hosts
    .filter(({ replicated }) => replicated.list().some((one) => one.name === volume && has(one)))
    .map(({ name }) => name)
}

/** The next node that enters the state fails, before its report of that has arrived. */
async function interrupt(
  run: StorageRun,
  volume: string,
  has: (resource: Resource) => boolean,
): Promise<Repair | undefined> {
  const before = nodesWhere(run, volume, has)
  const entered = (): string | undefined =>
    nodesWhere(run, volume, has).find((node) => !before.includes(node))

  await run.when(() => entered() !== undefined)
  const node = entered()
  return node === undefined || run.signal.aborted ? undefined : run.partition(node)
}

/** An attach seems to hang, so its user tries another node. */
async function interruptPromotion(run: StorageRun, volume: string): Promise<void> {
  await changeWriter(run, volume)
  const repair = await interrupt(run, volume, isPrimary)

  await changeWriter(run, volume)
  await run.repairLater(repair)
}

/** A change of replicas loses a node as a resync begins or ends. */
async function interruptSync(run: StorageRun, volume: string): Promise<void> {
  await run.act(volume)
  const repair = await interrupt(run, volume, pick(run.world.rng, [isUpToDate, isSyncSource]))

  await Promise.all([changeWriter(run, volume), run.act(volume), run.repairLater(repair)])
}

/** One replica misses writes, and returns just after those that have them have failed. */
async function leaveStaleReplica(run: StorageRun, volume: string): Promise<void> {
  const { signal, world } = run
  const { rng } = world
  await changeWriter(run, volume)
  await pause(run, WRITE_MS)

  const secondaries = nodesWhere(run, volume, (one) => isUpToDate(one) && !isPrimary(one))
  if (secondaries.length === 0 || signal.aborted) return

  const stale = pick(rng, secondaries)
  const repairStale = run.partition(stale)
  await pause(run, 4 * WRITE_MS)
  if (signal.aborted) return

  const holders = nodesWhere(run, volume, isUpToDate).filter((node) => node !== stale)
  const isFatal = run.mayDestroy && run.destroyedNode === undefined && holders.length === 1
  const outages = holders.map((node) =>
    isFatal ? destroy(run, node) : run.repairLater(run.partition(node)),
  )

  // A diskless writer rejects older data only until it reboots.
  const clients = nodesWhere(run, volume, (one) => isPrimary(one) && !isUpToDate(one))
  const powerOn = all(clients.map(run.faults.powerOff))
  await pause(run, WRITE_MS)
  powerOn()
  repairStale()

  for (let attempt = 0; attempt < 4; attempt++) {
    await pause(run, WRITE_MS)
    await run.act(volume)
  }

  await pause(run, 2 * WRITE_MS)
  await Promise.all([changeWriter(run, volume), ...outages])
}

/** A client's live migration loses its link. The client then restarts its work on the target. */
async function interruptHandover(run: StorageRun, volume: string): Promise<void> {
  const { admin, faults, mounts, world } = run
  const status = () => world.state()?.volumes.get(volume)?.status
  await changeWriter(run, volume)
  await pause(run, WRITE_MS)

  const source = status()?.attachments?.[0]?.node
  const others = nodesWhere(run, volume, () => true).filter((node) => node !== source)
  if (source === undefined || others.length === 0) return

  // Unlike the administrator's attach, this one starts no application.
  const node = pick(world.rng, others)
  const share = { volume, node, sharedMs: 10 * OUTAGE_MS, force: false }
  mounts.remove(volume)
  mounts.add(source, volume)
  await request(world, ({ admission }) => admission.plain('AttachVolume', ACTOR, share))
  await pause(run, WRITE_MS)

  const repair = faults.cutLink(source, node)
  await pause(run, 3 * WRITE_MS)
  mounts.remove(volume)

  await admin.send('DetachVolume', { volume, node: source })
  if (status()?.attachments?.every((one) => one.node === node)) mounts.add(node, volume)

  await run.repairLater(repair)
  await insist(run, Infinity, () => admin.send('DetachVolume', { volume, node: '' }))
}

/** Repeats a command while it is refused. */
async function insist({ signal, world }: Run, forMs: number, send: () => Answer): Promise<void> {
  const deadline = world.clock.now() + forMs

  while (!signal.aborted && world.clock.now() < deadline && (await send())) {
    await sleep(world.clock, world.rng.next() * RETRY_MS)
  }
}

async function changeWriter(run: Run, volume: string): Promise<void> {
  const { admin, world } = run
  const [previous] = nodesWhere(run, volume, isPrimary)
  const others = world.hosts.map(({ name }) => name).filter((node) => node !== previous)

  await admin.send('DetachVolume', { volume, node: '' })
  await insist(run, PATIENCE_MS, () =>
    admin.send('AttachVolume', {
      volume,
      node: pick(world.rng, others),
      sharedMs: 0,
      force: false,
    }),
  )
}

function removeReplica({ admin, world }: Run, { record, volume }: Subject): Answer {
  return admin.send('RemoveReplica', { volume, node: pick(world.rng, record.status.replicas).node })
}

/** A rollback loses the nodes with the snapshot just as it has begun. */
async function interruptRollback(run: StorageRun, volume: string): Promise<void> {
  const { admin, newName, signal } = run
  const named = { name: newName('snapshot'), labels: {}, dryRun: false }
  await admin.sendCommand((admission) => createSnapshotCommand(admission, ACTOR, named, volume))
  await pause(run, WRITE_MS)

  await admin.send('DetachVolume', { volume, node: '' })
  await pause(run, WRITE_MS)

  const refusal = await admin.send('RollbackSnapshot', { snapshot: named.name })
  if (refusal || signal.aborted) return

  const repairs = nodesWhere(run, volume, isUpToDate).map(run.partition)
  await pause(run, OUTAGE_MS)
  await Promise.all(repairs.map(run.repairLater))
}

/** The administrator deletes the destroyed node, but accepts no data loss. */
async function destroy(run: Run, node: string): Promise<void> {
  run.destroyedNode = node
  run.faults.destroy(node)

  await insist(run, OUTAGE_MS, () => run.admin.send('LoseNode', { node, acceptDataLoss: false }))
}
