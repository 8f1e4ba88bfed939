/** Checks that each acknowledged write is on two disks, or that the record says it is not. */
import type { MemoryDisk } from '@keelson/coordinator/store'
import { committedVolume } from './committed.ts'
import { copiesOf, isConsistent } from './copies.ts'
import type { World } from './world.ts'

/** Starts the check. Violations go to `world.report`. */
export function watchSoleCopies(world: World): void {
  /** A peer that is destroyed while its confirmation travels did store the write. */
  const { hosts } = world

  world.journal.onAcknowledge(({ name, node, uid }, offset) => {
    const holders = copiesOf({ uids: [uid] }, hosts).filter(
      (copy) => copy.content.has(offset) && isConsistent(copy),
    )
    if (holders.length >= 2) return

    function allowsOneDisk(store: MemoryDisk): boolean | undefined {
      const volume = committedVolume(store, uid)
      if (volume?.meta.deletionRequestedAt !== undefined) return true

      const grants = volume?.status.soleCopies ?? []
      return volume && (volume.spec.replicas < 2 || grants.some((grant) => grant.node === node))
    }

    // Deleted content wants no replicas. A restore discards grants that were committed.
    if (allowsOneDisk(world.disk) !== false) return
    if (world.diskBeforeRestore && allowsOneDisk(world.diskBeforeRestore)) return

    world.report(`unrecorded sole copy: ${node} acknowledged a write to ${name} on one disk`)
  })
}
