/**
 * The VM driver of simulated nodes, which runs no guests. VMs are validated as on a real node, and
 * wait for their volumes.
 */
import {
  type DiskCopyStatus,
  EARLY_COUNTDOWN_CAPABILITY,
  type ItemReport,
  type VmState,
  WATCHDOG_SERVICE_CAPABILITY,
} from '@keelson/shared/node-items'
import type { Timer } from '@keelson/shared/runtime'
import type { BatchDriver, DriverContext } from '../reconcile/index.ts'
import { type DesiredVm, readDesiredVm, specOf, volumesOf } from './spec.ts'
import {
  LIVE_MIGRATION_CAPABILITY,
  plainReport,
  removalReport,
  TPM_CAPABILITY,
  WATCHDOG_CAPABILITY,
} from './status.ts'

/** Duration of a live migration. */
export const MIGRATION_MS = 5_000

interface Guest {
  desired: DesiredVm
  startedAt?: number | undefined
  /** Set during an incoming migration. */
  arrival?: { readonly timer: Timer; isDone: boolean } | undefined
}

/** Whether a simulated VM has not started yet, although it should run or is migrating here. */
function isWaitingToStart({ arrival, desired, startedAt }: Guest): boolean {
  return startedAt === undefined && (arrival !== undefined || specOf(desired)?.isRunning === true)
}

/**
 * Creates the VM driver of a simulated node. It runs no guests: it tracks each VM in memory, and
 * reports starts, stops and live migrations as the desired state requests them.
 */
export function simulateVms({ clock, cluster, wake }: DriverContext): BatchDriver<'machine'> {
  const guests = new Map<string, Guest>()

  /**
   * Applies a new desired state to a simulated VM: marks it as not started after a stop or restart
   * request, and begins or ends its incoming migration. An invalid spec changes nothing else.
   */
  function update(guest: Guest, desired: DesiredVm): void {
    // The coordinator requests a restart by raising the spec's `starts` counter.
    const startsBefore = specOf(guest.desired)?.starts ?? 0
    guest.desired = desired
    if (desired.refusal !== undefined) return

    const { order: migrationOrder, spec } = desired
    const isOff = !spec?.isRunning && !migrationOrder
    if (isOff || (spec?.starts ?? 0) > startsBefore) guest.startedAt = undefined

    if (migrationOrder?.role === 'Arrives') {
      guest.arrival ??= startIncomingMigration()
    } else {
      guest.arrival?.timer.cancel()
      guest.arrival = undefined
    }
  }

  function startIncomingMigration(): Guest['arrival'] {
    const timer = clock.after(MIGRATION_MS, () => {
      arrival.isDone = true
      wake()
    })

    const arrival = { timer, isDone: false }
    return arrival
  }

  /** A volume that a real guest could not open on this node. */
  function findUnusableVolume({ desired }: Guest): string | undefined {
    const spec = specOf(desired)
    if (!spec || !cluster) return undefined

    const accessByVolume = cluster.standings()
    return volumesOf(spec).find((name) => {
      const access = accessByVolume.get(name)

      // A DRBD volume counts as usable while it is Primary, even if it has lost quorum.
      const lacksQuorum = access?.peerVerdict === 'Refused'
      return !access?.isUsable || lacksQuorum
    })
  }

  /**
   * Builds a simulated VM's status from its spec, its volumes and this node's role in a live
   * migration (`order`). The VM counts as started from the first time that it is reported as
   * running.
   */
  function reportOf(guest: Guest): ItemReport<'machine'> {
    const { arrival, desired } = guest
    if (desired.refusal !== undefined) return plainReport('Failed', 'Failed', desired.refusal)

    const { order, spec } = desired

    function reportRunning(state: VmState, message = ''): ItemReport<'machine'> {
      guest.startedAt ??= clock.now()
      const { startedAt } = guest
      const generation = spec?.generation
      const failoverRevision = spec?.failover?.revision
      const diskCopy: DiskCopyStatus | undefined = spec?.diskCopy && {
        id: spec.diskCopy.id,
        state: spec.diskCopy.isSwitching ? 'Complete' : 'Mirrored',
      }

      return {
        phase: 'Ready',
        message,
        status: { state, startedAt, generation, failoverRevision, diskCopy, addresses: [] },
      }
    }

    // Only a start waits for volumes. A running guest is unaffected by their state.
    const unusableVolume = isWaitingToStart(guest) ? findUnusableVolume(guest) : undefined
    if (order?.role === 'Arrives') {
      if (!arrival?.isDone || unusableVolume) {
        return plainReport('Pending', 'Arriving', `migrating from ${order.peer.node}`)
      }

      // A migrated guest keeps the start time that it had on the source node.
      guest.startedAt ??= order.startedAt
      return reportRunning('Running')
    }

    if (!spec) return removalReport(desired.removalId)
    if (!spec.isRunning) return plainReport('Ready', 'Stopped', '')

    if (order?.role === 'Waits' && guest.startedAt === undefined) {
      return plainReport('Pending', 'Starting', `waiting for ${order.peer.node} to release the VM`)
    }

    if (unusableVolume) {
      return plainReport(
        'Pending',
        'Starting',
        `waiting for volume ${unusableVolume} on the VM's node`,
      )
    }

    if (order?.role !== 'Leaves') return reportRunning('Running')
    return reportRunning('Migrating', `migrating to ${order.peer.node}`)
  }

  return {
    mode: 'Batch',
    name: 'machines',
    kinds: ['machine'],
    // Simulated guests do not write, so a partitioned node has nothing to stop.
    capabilities: () => [
      'machine',
      LIVE_MIGRATION_CAPABILITY,
      TPM_CAPABILITY,
      WATCHDOG_CAPABILITY,
      EARLY_COUNTDOWN_CAPABILITY,
      WATCHDOG_SERVICE_CAPABILITY,
    ],
    accept(items) {
      for (const item of items) {
        const desired = readDesiredVm(item)
        const guest = guests.get(item.uid) ?? { desired }

        // A removed VM is updated too, which cancels the timer of its incoming migration.
        update(guest, desired)
        if (item.intent === 'Absent') guests.delete(item.uid)
        else guests.set(item.uid, guest)
      }
    },
    report: (item) => reportOf(guests.get(item.uid) ?? { desired: readDesiredVm(item) }),
    volumesChanged() {
      if ([...guests.values()].some(isWaitingToStart)) wake()
    },
    // Simulated guests do not write.
    pause: async () => ({ resume: async () => true }),
    async close() {
      for (const { arrival } of guests.values()) arrival?.timer.cancel()
    },
  }
}
