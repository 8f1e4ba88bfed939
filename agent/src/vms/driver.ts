/** The VM driver: runs the node's VMs with libvirt. */

import { VM_TUNING } from '@keelson/shared/node-items'
import type { DriverContext, ItemDriver, TrackedItem } from '../reconcile/index.ts'
import { inspectVm, type Machine, type Places, type VmStep } from './inspect.ts'
import type { Expected } from './migration/index.ts'
import { createLibvirtMonitor } from './monitor.ts'
import { pauseGuests } from './pause.ts'
import { performStep } from './perform.ts'
import { createVmServices, type MachinesHost } from './services.ts'
import { readDesiredVm, specOf } from './spec.ts'
import { MOVES, PAUSES, TPM, WATCHDOG } from './status.ts'

/** The VM driver of a real node. */
export function createVmDriver(
  host: MachinesHost,
  context: DriverContext,
): ItemDriver<'machine', VmStep> {
  const machines = new Map<string, Machine>()
  const services = createVmServices(host, machines, context)
  const { arrivals, departures, freezer, libvirt, rights, tending, watchdog } = services
  const monitor = createLibvirtMonitor(host, machines, services, context)
  const { hypervisor } = monitor

  function volumesChanged(): void {
    for (const uid of rights.refresh()) context.wake(uid)
    watchdog.check()
  }

  function accept(items: ReadonlyMap<string, TrackedItem<'machine'>>): void {
    for (const uid of machines.keys()) if (!items.has(uid)) machines.delete(uid)
    for (const [uid, item] of items) {
      const desired = readDesiredVm(item.desired)
      const known = machines.get(uid)
      if (known) known.desired = desired
      else machines.set(uid, { desired, item })
    }
    volumesChanged()
    arrivals.expect([...machines.values()].flatMap(expectedOf))
    for (const [uid, { desired }] of machines) {
      if (desired.refusal !== undefined) continue
      departures.callBack(uid, desired.order?.role === 'Leaves' ? desired.order.id : '')
      if (!desired.order) departures.release(uid)
    }
  }

  function writersOf(volumes: readonly string[]): readonly string[] {
    return [...machines].flatMap(([uid, { desired }]) => {
      const { disks = [], firmwareVolume = '' } = specOf(desired) ?? {}
      const writes = disks.some((disk) => !disk.isReadOnly && volumes.includes(disk.volume))
      return writes || volumes.includes(firmwareVolume) ? uid : []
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
      MOVES,
      PAUSES,
      WATCHDOG,
      VM_TUNING,
      ...hypervisor.machineTypes.slice(0, 1),
      ...(hypervisor.hasTpm ? [TPM] : []),
    ],
    hypervisor: () => hypervisor.report,
    accept,
    volumesChanged,
    async scan() {
      await monitor.scan()
      // A failure here must not keep VMs from being started or stopped.
      await tending
        .follow()
        .catch((err) =>
          context.log.warn({ err }, 'cannot set the OOM scores or CPU affinity of VMs'),
        )
    },
    plan({ uid }, signal) {
      const places: Places = {
        deviceDirectory: host.deviceDirectory,
        consoleDirectory: host.runDirectory,
        virtualization: hypervisor.virtualization,
        machineTypes: hypervisor.machineTypes,
      }
      return inspectVm(machines.get(uid)!, places, services, signal)
    },
    perform: ({ action, situation }, { signal }) =>
      performStep(action, situation, services, signal),
    quiesce: (volumes) => freezer.hold(writersOf(volumes)),
    pause(volumes, leaseMs) {
      const { exclusive: run, log, signal, wake: onNews } = context
      return pauseGuests(writersOf(volumes), leaseMs, { ...services, log, onNews, run, signal })
    },
    async cancel() {
      tending.stop()
      watchdog.stop()
      await Promise.all([monitor.stop(), departures.stop(), arrivals.stop()])
    },
    close: async () => libvirt.close(),
  }
}

function expectedOf({ desired, item }: Machine): readonly Expected[] {
  if (desired.refusal !== undefined || !desired.spec || desired.order?.role !== 'Arrives') return []
  return [{ uid: item.desired.uid, spec: desired.spec, order: desired.order }]
}
