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
import { isOnNode } from './phase.ts'
import { placeRunningVm, withDerivedStatus, withPlacement } from './place.ts'

/** A reservation that covers both the running guest, if any, and the new spec. */
export function reservationWithGuest(
  before: VirtualMachine,
  gets: HostReservation | undefined,
): HostReservation | undefined {
  const has = before.status.reserved
  if (!has || !gets || !isOnNode(before)) return gets

  const hasMorePages = has.hugepageBytes > gets.hugepageBytes
  return {
    ...gets,
    heldCompute: heldCompute(before),
    cpuMillis: Math.max(has.cpuMillis, gets.cpuMillis),
    memoryBytes: Math.max(has.memoryBytes, gets.memoryBytes),
    hugepageBytes: Math.max(has.hugepageBytes, gets.hugepageBytes),
    hugepageSizeBytes: (hasMorePages ? has : gets).hugepageSizeBytes,
  }
}

/** The VM with the CPU time, memory and quota that it will need as `later`. */
export function withReservationFor(vm: VirtualMachine, later: VirtualMachine): VirtualMachine {
  const has = vm.status.reserved
  const needs = later.status.reserved
  if (!has || !needs || sameData(vm.spec.compute, later.spec.compute)) return vm

  const reserved: HostReservation = {
    ...has,
    heldCompute: heldCompute(later),
    cpuMillis: Math.max(has.cpuMillis, needs.cpuMillis),
    memoryBytes: Math.max(has.memoryBytes, needs.memoryBytes),
  }

  return { ...vm, status: { ...vm.status, reserved } }
}

/** What a node sets aside for a VM by its spec, wherever on the node that is. */
export function reservationFromSpec(
  state: StateView,
  { meta, spec }: VirtualMachine,
): HostReservation {
  const { cpuOvercommitPercent } = effectivePolicy(state, { tenant: meta.tenant ?? '' })
  return reservationFor(spec.compute, cpuOvercommitPercent)
}

/** Shrinks the reservation to the spec, after the previous guest has stopped. */
export function withSpecReservation(
  state: StateView,
  before: VirtualMachine,
  now: number,
): VirtualMachine {
  const vm = withoutHeldCompute(before)
  const { node, reserved, standbyNode } = vm.status
  const needed = reservationFromSpec(state, vm)
  const isRight = (['cpuMillis', 'memoryBytes', 'hugepageBytes'] as const).every(
    (key) => reserved?.[key] === needed[key],
  )

  const placement = isRight || node === '' ? undefined : placeRunningVm(state, vm, node)
  if (!placement) return withDerivedStatus(state, vm, now)
  return withPlacement(state, vm, { ...placement, standbyNode }, now)
}

function withoutHeldCompute(vm: VirtualMachine): VirtualMachine {
  if (!vm.status.reserved?.heldCompute) return vm

  const { heldCompute: _, ...reserved } = vm.status.reserved
  return { ...vm, status: { ...vm.status, reserved } }
}

/** The status fields that record what a guest holds, if its VM is resized. */
export function heldAfterResize(
  before: VirtualMachine,
  compute: ComputeDemand,
): Pick<VirtualMachine['status'], 'reserved'> {
  const reserved = reservationWithGuest(before, before.status.reserved)
  return reserved && !sameData(compute, before.spec.compute) ? { reserved } : {}
}
