/**
 * The safety checks that run after every step of the clock. They look at disks, devices and guests,
 * and never ask the coordinator.
 */

import { type Copy, copiesOf } from './copies.ts'
import type { Device } from './devices.ts'
import { missingWrites, type WriteHistory } from './journal.ts'
import { watchLocalAccess } from './local-access.ts'
import type { Mounts } from './mounts.ts'
import { watchSoleCopies } from './sole-copies.ts'
import type { World } from './world.ts'

export { copiesOf }

/** Starts the checks. Violations go to `world.report`. */
export function watchSafety(world: World, mounts: Mounts): void {
  const checkDurability = createDurabilityCheck(world)
  watchSoleCopies(world)
  watchLocalAccess(world)

  world.clock.afterEachStep(() => {
    checkOneGuest(world)
    checkOneWriter(world, mounts)
    for (const history of world.journal.histories) checkDurability(history)
  })
}

/** A guest whose disks hang still counts, because it answers on the network. */
function checkOneGuest({ hosts, report }: World): void {
  for (const host of hosts) {
    for (const guest of host.vms.guests.values()) {
      if (guest.pausedBy) continue

      for (const other of hosts) {
        if (other === host) break

        const twin = other.vms.guests.get(guest.uid)
        if (twin && !twin.pausedBy) {
          report(`two guests: ${guest.name} runs on ${other.name} and ${host.name}`)
        }
      }
    }
  }
}

/** The paused target of a live migration is Primary too, but it is no writer. */
function checkOneWriter({ hosts, journal, report }: World, mounts: Mounts): void {
  const devices: Device[] = [...mounts.devices()]
  for (const { vms } of hosts) {
    for (const { disks, pausedBy } of vms.guests.values()) {
      if (pausedBy) continue

      for (const { device } of disks) devices.push(device)
    }
  }

  const histories = devices.map(journal.historyOf)
  devices.forEach((device, index) => {
    const history = histories[index]!
    for (let earlier = 0; earlier < index; earlier++) {
      const other = devices[earlier]!
      if (histories[earlier] !== history || other.node === device.node) continue

      if (other.acceptsWrites() && device.acceptsWrites()) {
        report(`two writers: ${other.node} and ${device.node} can write to ${history.volume}`)
      }
    }
  })
}

/** Each acknowledged write must be on a surviving disk. */
function createDurabilityCheck(world: World): (history: WriteHistory) => void {
  const { journal, report } = world
  /** What the last check relied on. Content is immutable, so its identity shows a change. */
  const evidence = new Map<WriteHistory, { writes: number; hosts: object; copies: Copy[] }>()

  return (history) => {
    const { hosts } = world
    const writes = history.acknowledged.size
    const known = evidence.get(history)
    if (known?.writes === writes && known.hosts === hosts && known.copies.every(isUnchanged)) return

    const copies = copiesOf(history, hosts)

    // A state that was restored without a log can create a volume again that has been deleted.
    const isGone = world.diskBeforeRestore !== undefined && copies.length === 0
    if (isGone && [...history.uids].every((uid) => journal.deletable.has(uid))) {
      history.acknowledged.clear()
    }

    const missing = missingWrites(history, copies[0]?.content ?? new Map())
    const isLost = (offset: number): boolean =>
      !history.destroyed.has(offset) && !copies.some(({ content }) => content.has(offset))

    if (missing.some(isLost)) {
      // Consent can end, so an excused loss is no evidence.
      if ([...history.uids].some((uid) => journal.deletable.has(uid))) return

      report(`lost writes: no disk has some acknowledged writes to ${history.volume}`)
    }

    evidence.set(history, {
      writes,
      hosts,
      copies: missing.length > 0 ? copies : copies.slice(0, 1),
    })
  }
}

function isUnchanged({ content, pool, uid }: Copy): boolean {
  return pool.volumes.get(uid)?.content === content
}
