/**
 * Decides which writes an administrator has given up. Only `--force`, `--accept-data-loss` and
 * `volume resolve` do that, and only for the writes that they name. Fencing is no consent, nor is
 * anything that the coordinator announces.
 */
import type { Command, Decision } from '@keelson/coordinator/kinds'
import type { StateView } from '@keelson/coordinator/state'
import { contentUidOf, isLinked, type Operation, type Volume } from '@keelson/shared/model'
import { committedVolume, readCommitted } from './committed.ts'
import { type Copy, copiesOf, isConsistent } from './copies.ts'
import type { SimulatedHost } from './host.ts'
import type { WriteHistory } from './journal.ts'
import type { World } from './world.ts'

/** Takes note of a command that the coordinator is about to accept. */
export type RecordConsent = (state: StateView, command: Command, decision: Decision) => void

/** Follows the administrator's commands. */
export function trackConsent(world: World): RecordConsent {
  /** Destroyed nodes stay in this list. */
  const { hosts } = world
  const allowDeletion = trackDeletions(world)

  /** Gives up the writes so far that are on a disk of `losers`, and on none of the others. */
  function giveUp(volume: Volume, losers: readonly string[]): void {
    const uid = contentUidOf(volume)
    const history = world.journal.find(uid)
    if (!history) return

    const copies = copiesOf({ uids: [uid] }, hosts)
    const kept = copies.filter((copy) => !losers.includes(copy.node) && isConsistent(copy))
    for (const own of copies.filter(({ node }) => losers.includes(node))) {
      const offsets = writesOnlyIn(history, own, kept)
      for (const offset of offsets) history.acknowledged.delete(offset)
      world.note(`${offsets.length} writes to ${history.volume} on ${own.node} are given up`)
    }
  }

  return (state, command, { outcome }) => {
    const volumesNamed = (names: readonly string[]): Volume[] =>
      names.flatMap((name) => state.volumes.get(name) ?? [])

    for (const volume of volumesNamed(volumesDiscardedBy(state, command))) {
      const isDeletion = command.type.startsWith('Delete')
      allowDeletion(contentUidOf(volume), isDeletion ? undefined : outcome.operation)
    }

    if (command.type === 'AttachVolume' && command.force) {
      const volume = state.volumes.get(command.volume)!
      const reached = nodesReachedFrom(world, command.node, contentUidOf(volume))
      const others = hosts.map(({ name }) => name).filter((node) => !reached.includes(node))
      giveUp(volume, others)
    }

    if (command.type === 'ResolveSplitBrain') {
      giveUp(state.volumes.get(command.volume)!, [command.discardNode])
    }

    if (command.type === 'LoseNode' && command.acceptDataLoss) {
      for (const volume of volumesNamed(outcome.losses?.lost ?? [])) giveUp(volume, [command.node])
    }

    if (command.type === 'DeletePool' && command.acceptDataLoss) {
      const { name, node } = command
      for (const volume of state.volumes.values()) {
        const isInPool = volume.status.replicas.some(
          (one) => one.node === node && one.pool === name,
        )
        if (isInPool) giveUp(volume, [node])
      }
    }
  }
}

/** The node, and the peers from which its DRBD resource reads, or would read once it is up. */
function nodesReachedFrom({ hosts, replication }: World, node: string, uid: string): string[] {
  const resourceOn = (host: SimulatedHost) => host.replicated.list().find((one) => one.uid === uid)
  const own = hosts.filter(({ name }) => name === node).map(resourceOn)[0]

  const isReached = (host: SimulatedHost): boolean => {
    const peer = resourceOn(host)
    if (!peer || !replication.isLinked(node, host.name)) return false

    return !own || peer.peers.some((link) => link.node === node && isLinked(link))
  }

  return [node, ...hosts.filter(isReached).map(({ name }) => name)]
}

/**
 * Returns the function that lets a content be deleted. If an operation is to discard it, that ends
 * with the operation, so a cancelled rollback or reinstall excuses nothing.
 */
function trackDeletions(world: World): (uid: string, operation: string | undefined) => void {
  const { deletable } = world.journal
  const operations = new Map<string, string>()

  // The store lags behind a running coordinator, and a crash takes back what it does not have.
  function hasEnded(name: string): boolean {
    const state = world.state()
    const stored = readCommitted<Operation>(world.disk, `operation/${name}`)
    return !!state && state.operations.get(name)?.phase !== 'Running' && stored?.phase !== 'Running'
  }

  world.clock.afterEachStep(() => {
    for (const [uid, operation] of operations) {
      if (!hasEnded(operation)) continue

      operations.delete(uid)

      const volume = committedVolume(world.disk, uid)
      const isKept = volume && !volume.status.rollback && !volume.meta.deletionRequestedAt
      if (isKept) deletable.delete(uid)
    }
  })

  return (uid, operation) => {
    if (operation === undefined) operations.delete(uid)
    else if (operations.has(uid) || !deletable.has(uid)) operations.set(uid, operation)

    deletable.add(uid)
  }
}

function volumesDiscardedBy(state: StateView, command: Command): readonly string[] {
  const disksOf = (vm: string): string[] =>
    state.virtualMachines.get(vm)?.status.disks.map(({ volume }) => volume) ?? []

  switch (command.type) {
    case 'DeleteVolume':
      return [command.name]
    case 'RollbackSnapshot':
      return [state.snapshots.get(command.snapshot)!.spec.volume]
    case 'DeleteVirtualMachine':
      return command.keepVolumes ? [] : disksOf(command.name)
    case 'RollbackVirtualMachine': {
      // A snapshot from before a reinstall also has the boot volume that was kept.
      const { disks = [] } = state.table('vmSnapshot').get(command.snapshot)?.status ?? {}
      return [...new Set([...disksOf(command.name), ...disks.map(({ volume }) => volume)])].filter(
        (name) => state.volumes.has(name),
      )
    }
    case 'ReinstallVirtualMachine':
      return command.keepVolume ? [] : disksOf(command.name).slice(0, 1)
    default:
      return []
  }
}

/**
 * Notes the writes that are destroyed with a node. No disk needs to have them any more, but using
 * the volume without them still takes consent.
 */
export function recordDestruction(world: World, dead: SimulatedHost): void {
  const volumes = [...(world.state()?.volumes.values() ?? [])]

  for (const history of world.journal.histories) {
    for (const own of copiesOf(history, [dead])) {
      // Only a deletion that was ordered while the node lived may go on. Retired data must stay.
      const gone = [
        dead.name,
        ...nodesToldToDelete(committedVolume(world.disk, own.uid)),
        ...nodesToldToDelete(volumes.find((volume) => contentUidOf(volume) === own.uid)),
      ]

      const peers = copiesOf({ uids: [own.uid] }, world.hosts).filter(
        (copy) => !gone.includes(copy.node) && isConsistent(copy),
      )

      for (const offset of writesOnlyIn(history, own, peers)) history.destroyed.add(offset)
    }
  }
}

function nodesToldToDelete(volume: Volume | undefined): string[] {
  const { replicas = [], retiredNodes = [] } = volume?.status ?? {}
  return replicas
    .filter(({ node, phase }) => phase === 'Deleting' && !retiredNodes.includes(node))
    .map(({ node }) => node)
}

function writesOnlyIn(history: WriteHistory, own: Copy, others: readonly Copy[]): number[] {
  return [...history.acknowledged].filter(
    (offset) => own.content.has(offset) && !others.some(({ content }) => content.has(offset)),
  )
}
