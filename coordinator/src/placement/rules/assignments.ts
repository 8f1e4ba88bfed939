/** Chooses the CPUs and PCI devices that a VM has to itself on a node. */
import type {
  ComputeDemand,
  DeviceReservation,
  HostReservation,
  NumaReservation,
  PciDevice,
} from '@keelson/shared/model'
import { incomingCompute, type VmRecord } from '../../state/index.ts'
import { dedicatedCpus, deviceColumn, type FleetView, vmsReservedOn } from '../view/index.ts'
import type { PlacedAffinitySubject } from './affinity.ts'

/** What is assigned on a node, from the view of one VM. */
export interface Assignments {
  /** What the VM has there now, and keeps if it can. */
  readonly own: HostReservation | undefined
  readonly others: readonly HostReservation[]
  /** Of other VMs, including what their guests hold until they restart. */
  readonly cpuIds: ReadonlySet<number>
  readonly pciAddresses: ReadonlySet<string>
}

/** `planned` are VMs that the state does not have yet. */
export function assignmentsOn(
  { fleet, state }: FleetView,
  host: number,
  vm: string,
  planned: readonly PlacedAffinitySubject[],
): Assignments {
  const node = fleet.nodes[host]!.name

  const reservedBy = (one: VmRecord): HostReservation | undefined => {
    const place = one.status.node === node ? one.status : incomingCompute(one)
    return place?.node === node ? place.reserved : undefined
  }

  const neighbours = vmsReservedOn(state, node)
    .filter((name) => name !== vm)
    .map((name): VmRecord => state.virtualMachines.get(name)!)

  const others = planned
    .filter(({ nodes }) => nodes.includes(host))
    .map(({ reserved }) => reserved)
    .concat(neighbours.map(reservedBy))
    .filter((reserved) => reserved !== undefined)

  const bindings = neighbours.flatMap(({ binding }) => (binding?.node === node ? binding : []))
  const cells = others.flatMap(({ numaNodes }) => numaNodes)
  const record = state.virtualMachines.get(vm)
  return {
    own: record && reservedBy(record),
    others,
    cpuIds: new Set([...cells, ...bindings].flatMap(({ cpuIds }) => cpuIds)),
    pciAddresses: new Set(
      others.flatMap(addressesOf).concat(bindings.flatMap(({ devices }) => devices)),
    ),
  }
}

function addressesOf({ devices }: HostReservation): readonly string[] {
  return devices.map(({ pciAddress }) => pciAddress)
}

function ownFirst<T>(all: readonly T[], own: readonly T[], taken: ReadonlySet<T>): T[] {
  return [...new Set(own.concat(all))].filter((one) => all.includes(one) && !taken.has(one))
}

/** Those of `all` that the VM can have, with its current ones first. */
export function freeCpus(all: readonly number[], { cpuIds, own }: Assignments): readonly number[] {
  return ownFirst(all, own?.numaNodes.flatMap((cell) => cell.cpuIds) ?? [], cpuIds)
}

/** CPUs for a VM without a NUMA policy, on one NUMA node if possible; none if too few are free. */
export function assignCpus(
  { facts }: FleetView,
  node: number,
  compute: ComputeDemand,
  assigned: Assignments,
): readonly NumaReservation[] {
  const { cells } = facts(node)
  const count = dedicatedCpus(compute)
  const roomy = cells.find(({ cpuIds }) => freeCpus(cpuIds, assigned).length >= count)
  const all = (roomy ? [roomy, ...cells] : cells).flatMap(({ cpuIds }) => cpuIds)
  const chosen = freeCpus(all, assigned).slice(0, count)
  if (chosen.length < count) return []
  return cells
    .map(({ cpuIds, id }) => ({
      numaNode: id,
      cpuIds: chosen.filter((cpu) => cpuIds.includes(cpu)),
      memoryBytes: 0,
    }))
    .filter(({ cpuIds }) => cpuIds.length > 0)
}

/** A device that is requested by resource name gets no address, because KubeVirt chooses it. */
export function assignDevices(
  { facts }: FleetView,
  node: number,
  { devices }: ComputeDemand,
  { own, pciAddresses }: Assignments,
): readonly DeviceReservation[] {
  const taken = new Set(pciAddresses)
  const { iommuGroups } = facts(node)
  for (const [address, group] of iommuGroups) {
    if (whyGroupUnusable(group, pciAddresses)) taken.add(address)
  }

  const preferred = own ? [...addressesOf(own)] : []
  return devices.flatMap((demand, demandIndex) => {
    const all = facts(node).devices.get(deviceColumn(demand)) ?? []
    return Array.from({ length: demand.count }, () => {
      const [pciAddress = ''] = ownFirst(all, preferred, taken)
      // No other VM can have the rest of the group, so this one uses it first.
      preferred.push(...(iommuGroups.get(pciAddress) ?? []).map(({ address }) => address))
      taken.add(pciAddress)
      return { demandIndex, pciAddress }
    })
  })
}

/** Why IOMMU groups keep the VM from getting its devices; null if they do not. */
export function iommuObstacle(
  view: FleetView,
  node: number,
  compute: ComputeDemand,
  assigned: Assignments,
): string | null {
  const { devices, iommuGroups } = view.facts(node)
  const reasons = assignDevices(view, node, compute, assigned)
    .filter(({ pciAddress }) => pciAddress === '')
    .flatMap(({ demandIndex }) => devices.get(deviceColumn(compute.devices[demandIndex]!)) ?? [])
    .filter((address) => !assigned.pciAddresses.has(address))
    .flatMap((address) => {
      const why = whyGroupUnusable(iommuGroups.get(address) ?? [], assigned.pciAddresses)
      return why ? `device ${address} shares its IOMMU group with ${why}` : []
    })

  return reasons[0] ?? null
}

/** The drivers that the kernel allows in the IOMMU group of a guest's device. */
const SAFE_DRIVER = /^(.*vfio.pci|pci-stub|pcieport)$/

function whyGroupUnusable(
  group: readonly PciDevice[],
  ofOtherVms: ReadonlySet<string>,
): string | undefined {
  for (const { address, driver } of group) {
    if (ofOtherVms.has(address)) return `${address}, which another VM has`

    if (driver && !SAFE_DRIVER.test(driver)) {
      return `${address}, which must be bound to vfio-pci instead of ${driver}`
    }
  }

  return undefined
}
