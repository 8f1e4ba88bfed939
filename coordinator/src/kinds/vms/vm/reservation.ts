/**
 * Computes the node capacity to reserve for a resized VM. The guest keeps its old resources until
 * its next start, so the reservation covers either size.
 */
import {
  type ComputeDemand,
  type HostReservation,
  sameData,
  type VirtualMachine,
} from '@keelson/shared/model'
import { effectivePolicy, reservationFor } from '../../../placement/index.ts'
import { heldCompute, type StateView } from '../../../state/index.ts'
import { isActiveOnNode } from './phase.ts'
import { tryPlaceVmOnNode, withDerivedStatus, withPlacement } from './place.ts'

/**
 * The `planned` reservation, enlarged to cover the resources that the VM's running guest still
 * uses. `before` is the VM before the change. Without an active guest, returns `planned` unchanged.
 */
export function reservationWithGuest(
  before: VirtualMachine,
  planned: HostReservation | undefined,
): HostReservation | undefined {
  const current = before.status.reserved
  if (!current || !planned || !isActiveOnNode(before)) return planned

  const hasMoreHugepages = current.hugepageBytes > planned.hugepageBytes
  return {
    ...planned,
    // The larger of the spec and of the running guest's size, resource by resource.
    heldCompute: heldCompute(before),
    cpuMillis: Math.max(current.cpuMillis, planned.cpuMillis),
    memoryBytes: Math.max(current.memoryBytes, planned.memoryBytes),
    hugepageBytes: Math.max(current.hugepageBytes, planned.hugepageBytes),
    hugepageSizeBytes: (hasMoreHugepages ? current : planned).hugepageSizeBytes,
  }
}

/**
 * The VM with its reservation enlarged to also cover the CPU time, memory and quota of `later`,
 * which is the same VM with the spec that it is about to get, as in a rollback.
 */
export function withReservationFor(vm: VirtualMachine, later: VirtualMachine): VirtualMachine {
  const current = vm.status.reserved
  const needed = later.status.reserved
  if (!current || !needed || sameData(vm.spec.compute, later.spec.compute)) return vm

  const reserved: HostReservation = {
    ...current,
    // The vCPUs, memory and devices that count against the tenant's quota.
    heldCompute: heldCompute(later),
    cpuMillis: Math.max(current.cpuMillis, needed.cpuMillis),
    memoryBytes: Math.max(current.memoryBytes, needed.memoryBytes),
  }

  return { ...vm, status: { ...vm.status, reserved } }
}

/** The reservation that the VM's spec needs, without specific CPUs, NUMA nodes or devices. */
export function reservationFromSpec(
  state: StateView,
  { meta, spec }: VirtualMachine,
): HostReservation {
  const { cpuOvercommitPercent } = effectivePolicy(state, { tenant: meta.tenant ?? '' })
  return reservationFor(spec.compute, cpuOvercommitPercent)
}

/**
 * The VM with its reservation reduced to what its spec needs. A resized VM also reserves its old
 * size, so call this once the guest of that size has stopped. If the VM cannot be placed on its
 * node again, the reserved capacity stays as it is.
 */
export function withSpecReservation(
  state: StateView,
  before: VirtualMachine,
  now: number,
): VirtualMachine {
  const vm = withoutHeldCompute(before)
  const { node, reserved, standbyNode } = vm.status
  const needed = reservationFromSpec(state, vm)
  const matchesSpec = (['cpuMillis', 'memoryBytes', 'hugepageBytes'] as const).every(
    (key) => reserved?.[key] === needed[key],
  )

  const isPlaced = node !== ''
  if (matchesSpec || !isPlaced) return withDerivedStatus(state, vm, now)

  // Placing the VM on its own node again yields a reservation of the right size.
  const placement = tryPlaceVmOnNode(state, vm, node)
  if (!placement) return withDerivedStatus(state, vm, now)
  return withPlacement(state, vm, { ...placement, standbyNode }, now)
}

/** The VM without `heldCompute`, the record of the resources that its guest had before a resize. */
function withoutHeldCompute(vm: VirtualMachine): VirtualMachine {
  if (!vm.status.reserved?.heldCompute) return vm

  const { heldCompute: _, ...reserved } = vm.status.reserved
  return { ...vm, status: { ...vm.status, reserved } }
}

/**
 * The status fields to merge into a VM that is resized to `compute`: a reservation that remembers
 * the resources that its running guest still uses. Empty if the size is unchanged, or the VM has no
 * reservation.
 */
export function heldAfterResize(
  before: VirtualMachine,
  compute: ComputeDemand,
): Pick<VirtualMachine['status'], 'reserved'> {
  const reserved = reservationWithGuest(before, before.status.reserved)
  return reserved && !sameData(compute, before.spec.compute) ? { reserved } : {}
}
