/** Decides which writes an administrator has given up. Consent covers only what it names. */
import type { Command, Decision } from '@keelson/coordinator/kinds'
import type { StateView } from '@keelson/coordinator/state'
import { contentUidOf, type Volume } from '@keelson/shared/model'
import { readMetadata } from '../../agent/src/storage/drbd/fake/metadata.ts'
import type { SimulatedHost } from './host.ts'
import type { WriteHistory } from './journal.ts'
import { type Copy, copiesOf } from './safety.ts'
import type { World } from './world.ts'

/** Takes note of a command that the coordinator is about to accept. */
export type RecordConsent = (state: StateView, command: Command, decision: Decision) => void

/** Follows the administrator's commands, and the losses that the coordinator announces. */
export function trackConsent(world: World): RecordConsent {
  const { journal } = world
  /** Destroyed nodes stay in this list. */
  const { hosts } = world

  /** The nodes that were confirmed off, and the volumes on which a command was forced. */
  const overridden = new Set<string>()
  /** By subject, such as "volume/data". */
  const latestVolumes = new Map<string, Volume>()

  /** Gives up the writes so far that `loser` has, and `winner` or else all other nodes lack. */
  function giveUp(volume: Volume, loser: string, winner?: string): void {
    const uid = contentUidOf(volume)
    const history = journal.find(uid)
    if (!history) return

    const copies = copiesOf(history, hosts).filter((copy) => copy.uid === uid)
    const others = copies.filter((copy) => copy.node !== loser && isConsistent(copy))
    const chosen = others.filter(({ node }) => node === winner)
    const own = copies.find(({ node }) => node === loser)
    const offsets = own ? writesOnlyIn(history, own, chosen.length > 0 ? chosen : others) : []

    for (const offset of offsets) history.acknowledged.delete(offset)
    world.note(`${offsets.length} writes to ${history.volume} on ${loser} are given up`)
  }

  world.onVolumeChange((volume) => {
    const { name } = volume.meta
    const { attachments, discardingNode } = volume.status
    const isNew = latestVolumes.get(`volume/${name}`)?.status.discardingNode !== discardingNode
    latestVolumes.set(`volume/${name}`, volume)
    if (!isNew || discardingNode === undefined) return

    // The coordinator cannot excuse a loss on its own.
    if (overridden.has(`node/${discardingNode}`) || overridden.delete(`volume/${name}`)) {
      giveUp(volume, discardingNode, attachments?.[0]?.node)
    }
  })

  // A removed replica is never marked as discarding, so an event announces the loss.
  world.onEvent(({ message, reason, subject }) => {
    if (reason !== 'WritesDiscarded') return

    const [node = ''] = message.split(' ')
    const volume = latestVolumes.get(subject)
    if (volume && overridden.has(`node/${node}`)) giveUp(volume, node)
  })

  return (state, command, { outcome }) => {
    const volumesNamed = (names: readonly string[]): Volume[] =>
      names.flatMap((name) => state.volumes.get(name) ?? [])

    for (const volume of volumesNamed(volumesDiscardedBy(state, command))) {
      journal.deletable.add(contentUidOf(volume))
    }

    if (command.type === 'ConfirmNodeOff') overridden.add(`node/${command.node}`)

    if (
      command.type === 'ResolveSplitBrain' ||
      (command.type === 'AttachVolume' && command.force)
    ) {
      overridden.add(`volume/${command.volume}`)
    }

    if (command.type === 'LoseNode' && command.acceptDataLoss) {
      for (const volume of volumesNamed(outcome.losses?.lost ?? [])) giveUp(volume, command.node)
    }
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
    case 'RollbackVirtualMachine':
      return disksOf(command.name)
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
  const { hosts, journal, state } = world

  function record(history: WriteHistory, leaving: readonly string[]): void {
    const gone = [dead.name, ...leaving]
    for (const own of copiesOf(history, [dead])) {
      const peers = copiesOf(history, hosts).filter(
        (copy) => !gone.includes(copy.node) && copy.uid === own.uid && isConsistent(copy),
      )

      for (const offset of writesOnlyIn(history, own, peers)) history.destroyed.add(offset)
    }
  }

  // A replica may be deleted in favor of the node's until the coordinator can know of its death.
  function recordDeletions(volume: Volume): void {
    const history = journal.find(contentUidOf(volume))
    const leaving = volume.status.replicas.filter(({ phase }) => phase === 'Deleting')
    if (history && leaving.length > 0) {
      record(
        history,
        leaving.map(({ node }) => node),
      )
    }
  }

  for (const history of journal.histories) record(history, [])
  for (const volume of state()?.volumes.values() ?? []) recordDeletions(volume)
  world.onVolumeChange((volume) => {
    if (state()?.nodes.get(dead.name)?.status.phase === 'Online') recordDeletions(volume)
  })
}

function writesOnlyIn(history: WriteHistory, own: Copy, others: readonly Copy[]): number[] {
  return [...history.acknowledged].filter(
    (offset) => own.content.has(offset) && !others.some(({ content }) => content.has(offset)),
  )
}

/** The target of an unfinished resync or transfer is of no use without its source. */
function isConsistent({ pool, uid }: Copy): boolean {
  const volume = pool.volumes.get(uid)!
  return !volume.unlinked && readMetadata(volume)?.state !== 'Inconsistent'
}
