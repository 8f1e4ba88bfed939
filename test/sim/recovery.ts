/** Loses the store, and recovers it from the nodes' archives as `cluster restore` does. */
import type { MemoryDisk } from '@keelson/coordinator/store'
import { readAll } from '@keelson/coordinator/store'
import { type Replay, replayArchives } from '@keelson/coordinator/store/archive'
import { parseFrameHeader, scanFrames } from '@keelson/shared/archive'
import type { Position } from '@keelson/shared/model'
import type { Cluster } from './cluster.ts'
import { readCommitted } from './committed.ts'
import type { SimulatedHost } from './host.ts'
import { all } from './injector.ts'

/** A store that is gone. `world.disk` keeps what it had, for the checks alone. */
export interface LostStore {
  /** Starts the coordinator on an older copy of the store, as after a restored etcd snapshot. */
  rollBack(snapshot: MemoryDisk): void
  /** Resolves once the store is written. The coordinator starts unless a fault stops it. */
  recover(): Promise<Replay['summary']>
}

/** More than the moment that `cluster status` allows a current keeper to lack. */
const MOMENT_MS = 2_500
const POSITION_KEY = 'position/current'

/** Stops the coordinator at this very step. Only one store can be lost at a time. */
export function loseStore(cluster: Cluster): LostStore {
  const { admin, archiveKey: key, faults, host, world } = cluster
  const lostAt = world.clock.now()
  const currentKeepers = currentKeepersOf(cluster)
  const repairs = [faults.stopCoordinator()]
  world.servedDisk = undefined
  world.note('FAULT the store is lost')

  return {
    rollBack(snapshot) {
      // Nothing tells the coordinator of its rollback until a node that is ahead connects.
      const unaware = world.hosts.filter((one) => archivedSequence(one) <= sequenceOf(snapshot))
      const restart = repairs.splice(0, 1, ...unaware.map(({ name }) => faults.cutControl(name)))

      world.note('FAULT the store is rolled back')
      world.servedDisk = snapshot
      all(restart)()
    },
    async recover() {
      repairs.push(faults.stopCoordinator())
      world.servedDisk = undefined

      const archives = world.hosts.map(({ archive, name }) => ({ node: name, log: archive.read() }))
      const { clock, rng } = world
      const confirmedOff = world.destroyedNodes
      const replay = await replayArchives({ key, archives, confirmedOff, clock, rng })
      const { position, waitingVolumes } = replay.summary
      world.note(
        `the store is recovered to ${position.sequence} of ${sequenceOf(world.disk)}; waiting: ${waitingVolumes}`,
      )

      await replaceStore(cluster, replay)

      const isPromised = currentKeepers.some(
        (node) => !confirmedOff.includes(node) && host(node).archive.read(),
      )

      for (const { time, type } of admin.repeatCommandsAfter(position.sequence)) {
        if (isPromised && time < lostAt - MOMENT_MS) {
          world.report(`lost change: the state was called recoverable, but lacks ${type}`)
        }
      }

      world.servedDisk = world.disk
      all(repairs)()
      return replay.summary
    },
  }
}

/** Checks that the replay is a state that the lost store has had, and puts it in its place. */
async function replaceStore({ world }: Cluster, { store, summary }: Replay): Promise<void> {
  const { disk } = world
  const { records } = await readAll(store, '')
  const revision = disk.revision - (sequenceOf(disk) - summary.position.sequence)

  // The replay numbers its revisions itself, and ends with the precautions for missing keepers.
  const end = records.find(({ key }) => key === POSITION_KEY)!
  const precautions = JSON.parse(end.value).r.sequence - summary.position.sequence
  const replayed = new Map(records.map((record) => [record.key, record]))

  for (const key of new Set([...disk.records.keys(), ...replayed.keys()])) {
    const [stored, own] = [disk.records.get(key), replayed.get(key)]

    // Later transactions, or the precautions for a missing keeper, have changed the other records.
    const isUnchanged = stored ? stored.modRevision <= revision : revision === disk.revision
    const isComparable = isUnchanged && (own?.modRevision ?? 0) <= store.revision - precautions
    if (isComparable && stored?.value !== own?.value) world.report(`wrong replay: ${key} differs`)
  }

  const modRevision = Math.max(disk.revision, store.revision) + 1
  disk.revision = modRevision
  disk.records.clear()
  for (const record of records) disk.records.set(record.key, { ...record, modRevision })
}

function currentKeepersOf({ world }: Cluster): string[] {
  const keepers = (world.state() && world.coordinator()?.().archive?.status().keepers) ?? []
  return keepers.filter(({ phase }) => phase === 'Current').map(({ node }) => node)
}

function sequenceOf(disk: MemoryDisk): number {
  return readCommitted<Position>(disk, POSITION_KEY)?.sequence ?? 0
}

function archivedSequence({ archive }: SimulatedHost): number {
  const last = scanFrames(archive.read() ?? new Uint8Array()).frames.at(-1)
  return (last && parseFrameHeader(last)?.end.sequence) ?? 0
}
