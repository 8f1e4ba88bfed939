/** The VM driver: runs the node's VMs with libvirt. */

import { EARLY_COUNTDOWN_CAPABILITY } from '@keelson/shared/node-items'
import type { DriverContext, ItemDriver, TrackedItem } from '../reconcile/index.ts'
import { isDiskCopyStep, performDiskCopy } from './disk-copy/index.ts'
import { inspectVm, type SharedDomainSettings, type TrackedVm, type VmStep } from './inspect.ts'
import type { ExpectedVm } from './migration/index.ts'
import { createLibvirtMonitor } from './monitor.ts'
import { pauseGuests } from './pause.ts'
import { performStep } from './perform.ts'
import { createVmServices, openVmBackends, type VmBackends, type VmDriverDeps } from './services.ts'
import { readDesiredVm, specOf } from './spec.ts'
import { LIVE_MIGRATION_CAPABILITY, TPM_CAPABILITY, WATCHDOG_CAPABILITY } from './status.ts'

/**
 * Creates the driver that reconciles this node's VMs with libvirt. The reconcile loop passes the
 * desired VMs to `accept`, then calls `plan` and `perform` for each VM until no step is left.
 */
export function createVmDriver(
  node: VmDriverDeps,
  context: DriverContext,
  backends: VmBackends = openVmBackends(node, context),
): ItemDriver<'machine', VmStep> {
  const vms = new Map<string, TrackedVm>()
  const services = createVmServices(node, vms, context, backends)
  const {
    arrivals: incomingMigrations,
    departures: outgoingMigrations,
    freezer,
    libvirt,
    permissions,
    selfFencing,
    housekeeping,
  } = services

  const monitor = createLibvirtMonitor(vms, services, context)
  const { hypervisor } = monitor

  /** Rereads the state of each VM's volumes, and reconciles the VMs for which it has changed. */
  function refreshRunPermissions(): void {
    for (const uid of permissions.refresh()) context.wake(uid)
  }

  /**
   * Takes in the node's new set of desired VMs, and updates their run permissions, the self-fencing
   * lease and the live migrations to match.
   */
  function accept(items: ReadonlyMap<string, TrackedItem<'machine'>>): void {
    for (const uid of vms.keys()) {
      if (!items.has(uid)) vms.delete(uid)
    }

    for (const [uid, item] of items) {
      const desired = readDesiredVm(item.desired)
      const tracked = vms.get(uid)
      if (tracked) tracked.desired = desired
      else vms.set(uid, { desired, item })
    }

    refreshRunPermissions()
    selfFencing.renew()
    incomingMigrations.expect([...vms.values()].flatMap(asIncomingVm))

    // Cancel outgoing live migrations that are no longer requested. `order` is this node's role in
    // the VM's migration. A VM whose spec was refused as invalid is left as it is.
    for (const [uid, { desired }] of vms) {
      if (desired.refusal !== undefined) continue

      // The empty ID stands for no requested migration, and so cancels any that is running.
      const requestedMigrationId = desired.order?.role === 'Leaves' ? desired.order.id : ''
      outgoingMigrations.cancelOthers(uid, requestedMigrationId)

      // No migration involves another node any more, so stop retrying the handover.
      if (!desired.order) outgoingMigrations.release(uid)
    }
  }

  /** The UIDs of the VMs that use any of these volumes as a writable disk or for firmware state. */
  function vmsWritingTo(volumes: readonly string[]): readonly string[] {
    return [...vms].flatMap(([uid, { desired }]) => {
      const { disks = [], firmwareVolume = '' } = specOf(desired) ?? {}
      const hasWritableDisk = disks.some(
        (disk) => !disk.isReadOnly && volumes.includes(disk.volume),
      )

      return hasWritableDisk || volumes.includes(firmwareVolume) ? uid : []
    })
  }

  return {
    mode: 'Item',
    kind: 'machine',
    concurrency: 4,
    initialStatus: { state: 'Starting', addresses: [] },
    repeatsSteps: true,
    capabilities: () => [
      ...(hypervisor.isAvailable ? ['machine'] : []),
      LIVE_MIGRATION_CAPABILITY,
      WATCHDOG_CAPABILITY,
      EARLY_COUNTDOWN_CAPABILITY,
      // The node's default machine type, once it is known.
      ...hypervisor.machineTypes.slice(0, 1),
      ...(hypervisor.hasTpm ? [TPM_CAPABILITY] : []),
    ],
    hypervisor: () => hypervisor.report,
    accept,
    volumesChanged: refreshRunPermissions,
    async scan() {
      await monitor.scan()

      // A failure here must not keep VMs from being started or stopped.
      await housekeeping
        .update()
        .catch((err) =>
          context.log.warn({ err }, 'cannot set the OOM scores or CPU affinity of VMs'),
        )
    },
    plan({ uid }, signal) {
      const domainSettings: SharedDomainSettings = {
        deviceDirectory: node.deviceDirectory,
        consoleDirectory: node.runDirectory,
        virtualization: hypervisor.virtualization,
        machineTypes: hypervisor.machineTypes,
      }

      return inspectVm(vms.get(uid)!, domainSettings, services, signal)
    },
    perform: ({ action, situation }, { signal }) =>
      isDiskCopyStep(action)
        ? performDiskCopy(action, situation, services, signal)
        : performStep(action, situation, services, signal),
    quiesce: (volumes) => freezer.hold(vmsWritingTo(volumes)),
    pause(volumes, leaseMs) {
      const { exclusive: run, log, signal, wake: onNews } = context
      return pauseGuests(vmsWritingTo(volumes), leaseMs, { ...services, log, onNews, run, signal })
    },
    async cancel() {
      housekeeping.stop()
      selfFencing.stop()
      await Promise.all([monitor.stop(), outgoingMigrations.stop(), incomingMigrations.stop()])
    },
    async close() {
      libvirt.close()
      await services.system.copyServers?.stopAll()
    },
  }
}

/** A one-element list if the VM is valid and due to live-migrate to this node; otherwise empty. */
function asIncomingVm({ desired, item }: TrackedVm): readonly ExpectedVm[] {
  if (desired.refusal !== undefined || !desired.spec || desired.order?.role !== 'Arrives') return []
  return [{ uid: item.desired.uid, spec: desired.spec, order: desired.order }]
}
