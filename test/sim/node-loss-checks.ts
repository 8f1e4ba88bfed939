/**
 * What must hold while a destroyed node is still a member of the cluster. Whether a replica is up
 * to date is read from the simulated kernels, not from the coordinator.
 */
import type { StateView } from '@keelson/coordinator/state'
import {
  contentUidOf,
  isDiskful,
  type Operation,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import { hasOnlyCopy, mayHaveOnlyCopy, needsFencing } from './waits.ts'
import type { World } from './world.ts'

const WATCH_MS = 100

/** The node, and whether the administrator has confirmed that it is off. */
export interface DeadNode {
  readonly name: string
  readonly isConfirmedOff: boolean
}

/** Every operation has ended or names an irreplaceable node, and redundancy is back. */
export function checkRecovery(world: World, dead: DeadNode): string[] {
  const state = world.state()
  if (!state) return ['no coordinator serves']

  const running = [...state.operations.values()].filter(({ phase }) => phase === 'Running')
  return [
    ...running.flatMap((operation) => checkWait(world, operation, dead)),
    ...[...state.volumes.values()].flatMap((volume) => checkRedundancy(world, volume, dead)),
  ].map((problem) => `with ${dead.name} ${dead.isConfirmedOff ? 'off' : 'offline'}: ${problem}`)
}

function checkWait(world: World, operation: Operation, dead: DeadNode): string[] {
  const { kind, message, subject, waiting } = operation
  const what = `${kind} of ${subject} (${message}; needs ${waiting?.reason})`
  if (waiting?.node !== dead.name || !waiting.remedy) {
    return [`${what} hangs without naming the node and a remedy`]
  }

  // Only the node itself can tell that its guest has stopped.
  if (subject.startsWith('vm/') && !dead.isConfirmedOff) return []

  const lacksFreeNode = ({ spec }: Volume): boolean => spec.replicas > world.hosts.length
  const isJustified = volumesOf(world.state()!, operation).some(
    (volume) => lacksFreeNode(volume) || isIrreplaceable(world, volume, dead),
  )

  return isJustified ? [] : [`${what} waits for a replaceable node`]
}

/** The volumes that an operation works on; all of them for a drain or rebalance. */
function volumesOf({ snapshots, volumes }: StateView, operation: Operation): Volume[] {
  const name = subjectName(operation)
  const volume = volumes.get(snapshots.get(name)?.spec.volume ?? name)
  return volume ? [volume] : [...volumes.values()]
}

function checkRedundancy(world: World, volume: Volume, dead: DeadNode): string[] {
  const { meta, spec, status } = volume
  if (meta.deletionRequestedAt !== undefined || isIrreplaceable(world, volume, dead)) return []

  const wanted = Math.min(spec.replicas, world.hosts.length)
  const { length } = upToDateNodes(world, volume)
  if (length >= wanted) return []

  const why = status.conditions.flatMap(({ message }) => message || []).join('; ')
  return [`volume ${meta.name} has ${length} of ${wanted} replicas: ${why}`]
}

/** The dead node may have the only copy of a write, or could still be writing. */
function isIrreplaceable(world: World, volume: Volume, dead: DeadNode): boolean {
  const { attachments, replicas } = volume.status
  const own = replicas.find(({ node }) => node === dead.name)
  if (!own) return false
  if (upToDateNodes(world, volume).length === 0) return true

  if (hasOnlyCopy(world, volume, dead.name) || mayHaveOnlyCopy(world, volume, dead.name)) {
    return explainsWait(world, volume, new RegExp(`keelson .*(${dead.name}|--force)`))
  }

  const wasInUse =
    own.replication?.role === 'Primary' || attachments?.some(({ node }) => node === dead.name)

  return (
    !!wasInUse &&
    !dead.isConfirmedOff &&
    needsFencing(world, volume, dead.name) &&
    explainsWait(world, volume, new RegExp(`confirm-off ${dead.name}`))
  )
}

/** Waiting for a possible writer is acceptable only if the volume names the remedy. */
function explainsWait(world: World, { meta, status }: Volume, remedy: RegExp): boolean {
  const remedies = world
    .state()!
    .runningOperations()
    .filter(({ subject }) => subject === `volume/${meta.name}`)
    .map(({ waiting }) => waiting?.remedy ?? '')

  const texts = [...remedies, ...status.conditions.map(({ message }) => message)]
  return texts.some((text) => remedy.test(text))
}

function upToDateNodes({ hosts }: World, volume: Volume): string[] {
  const uid = contentUidOf(volume)
  const kept = keptNodes(volume)
  return hosts
    .filter(({ disk, name, replicated }) => {
      if (!kept.includes(name)) return false

      const resource = replicated.list().find((one) => one.uid === uid)
      if (resource) return resource.disk === 'UpToDate'
      return [...disk.pools.values()].some(({ volumes }) => {
        const local = volumes.get(uid)
        return local && !local.backing && !local.unlinked
      })
    })
    .map(({ name }) => name)
}

function keptNodes({ status }: Volume): string[] {
  return status.replicas
    .filter((one) => isDiskful(one) && one.phase !== 'Deleting')
    .map(({ node }) => node)
}

/**
 * Reports each removal of a Ready replica that leaves too few on living nodes. It starts when the
 * coordinator knows that the node is offline, because earlier decisions could not consider that.
 */
export function watchReplicaRemovals(
  world: World,
  dead: string,
  report: (problem: string) => void,
): void {
  let previous: readonly Volume[] = []
  let previousState: StateView | undefined

  function compare(): void {
    world.clock.after(WATCH_MS, compare)
    const state = world.state()

    // A new coordinator may lack the last changes that its predecessor had in memory.
    for (const before of state === previousState ? previous : []) {
      const after = state?.volumes.get(before.meta.name)
      const problem = after && after !== before && checkRemoval(before, after, dead)
      if (!problem) continue

      world.note(problem)
      report(problem)
    }

    previousState = state
    previous =
      state && state.nodes.get(dead)?.status.phase !== 'Online' ? [...state.volumes.values()] : []
  }

  compare()
}

function checkRemoval(before: Volume, after: Volume, dead: string): string | undefined {
  const { meta, spec, status } = after
  if (meta.deletionRequestedAt !== undefined || status.rollback) return undefined

  const kept = keptNodes(after).filter((node) => node !== dead)
  const removed = before.status.replicas.find(
    (one) =>
      isDiskful(one) && one.phase === 'Ready' && one.node !== dead && !kept.includes(one.node),
  )
  if (!removed || kept.length >= spec.replicas) return undefined
  return `volume ${meta.name} lost its up-to-date replica on ${removed.node}, leaving ${kept.length} of ${spec.replicas}`
}
