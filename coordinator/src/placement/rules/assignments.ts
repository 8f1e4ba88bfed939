/** Chooses a VM's pinned CPUs and PCI passthrough devices on a node. */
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

/** The CPUs and devices assigned on a node, split between a given VM and all other VMs. */
export interface Assignments {
  /** The VM's current reservation on the node. Its CPUs and devices are reused where possible. */
  readonly own: HostReservation | undefined
  readonly others: readonly HostReservation[]
  /** The CPUs of other VMs, including those that running guests hold until they restart. */
  readonly cpuIds: ReadonlySet<number>
  readonly pciAddresses: ReadonlySet<string>
}

/**
 * Collects the pinned CPUs and PCI devices that are assigned on a node, separating the reservation
 * of `vm` from those of all other VMs. `planned` are VMs that are not in the state yet.
 */
export function assignmentsOn(
  { fleet, state }: FleetView,
  nodeRow: number,
  vm: string,
  planned: readonly PlacedAffinitySubject[],
): Assignments {
  const nodeName = fleet.nodes[nodeRow]!.name

  // A VM's reservation on this node, whether the VM is already here or is moving here.
  const reservationOnNode = (vmRecord: VmRecord): HostReservation | undefined => {
    const placement =
      vmRecord.status.node === nodeName ? vmRecord.status : incomingCompute(vmRecord)

    return placement?.node === nodeName ? placement.reserved : undefined
  }

  const otherVms = vmsReservedOn(state, nodeName)
    .filter((name) => name !== vm)
    .map((name): VmRecord => state.virtualMachines.get(name)!)

  const plannedReservations = planned
    .filter(({ nodes }) => nodes.includes(nodeRow))
    .map(({ reserved }) => reserved)

  const otherReservations = [...plannedReservations, ...otherVms.map(reservationOnNode)].filter(
    (reserved) => reserved !== undefined,
  )

  // A binding lists the CPUs and devices that a running guest holds until it restarts. They are
  // taken even if the VM's reservation no longer includes them.
  const bindings = otherVms.flatMap(({ binding }) => (binding?.node === nodeName ? binding : []))
  const numaReservations = otherReservations.flatMap(({ numaNodes }) => numaNodes)
  const ownRecord = state.virtualMachines.get(vm)
  return {
    own: ownRecord && reservationOnNode(ownRecord),
    others: otherReservations,
    cpuIds: new Set([...numaReservations, ...bindings].flatMap(({ cpuIds }) => cpuIds)),
    pciAddresses: new Set(
      otherReservations.flatMap(addressesOf).concat(bindings.flatMap(({ devices }) => devices)),
    ),
  }
}

function addressesOf({ devices }: HostReservation): readonly string[] {
  return devices.map(({ pciAddress }) => pciAddress)
}

/** The candidates that are not `taken`, without duplicates, and with those in `own` first. */
function availableOwnFirst<T>(
  candidates: readonly T[],
  own: readonly T[],
  taken: ReadonlySet<T>,
): T[] {
  return [...new Set(own.concat(candidates))].filter(
    (item) => candidates.includes(item) && !taken.has(item),
  )
}

/** The candidate CPUs that no other VM has, starting with those that the VM already has. */
export function freeCpus(
  candidates: readonly number[],
  { cpuIds: otherVmCpus, own }: Assignments,
): readonly number[] {
  const ownCpus = own?.numaNodes.flatMap((cell) => cell.cpuIds) ?? []
  return availableOwnFirst(candidates, ownCpus, otherVmCpus)
}

/**
 * Chooses the CPUs to pin for a VM that has no NUMA policy, all from one NUMA node (cell) if
 * possible. Returns them grouped by NUMA node, or an empty list if too few CPUs are free.
 */
export function assignCpus(
  { facts }: FleetView,
  node: number,
  compute: ComputeDemand,
  assigned: Assignments,
): readonly NumaReservation[] {
  const { cells } = facts(node)
  const count = dedicatedCpus(compute)
  const fittingCell = cells.find(({ cpuIds }) => freeCpus(cpuIds, assigned).length >= count)

  // Offer the CPUs of a cell that fits the whole VM first, and the other cells' CPUs after them.
  // That lists the fitting cell twice, but `freeCpus` drops duplicates.
  const cellsByPreference = fittingCell ? [fittingCell, ...cells] : cells
  const candidates = cellsByPreference.flatMap(({ cpuIds }) => cpuIds)
  const chosen = freeCpus(candidates, assigned).slice(0, count)
  if (chosen.length < count) return []

  return cells
    .map(({ cpuIds, id }) => ({
      numaNode: id,
      cpuIds: chosen.filter((cpu) => cpuIds.includes(cpu)),
      // Without a NUMA policy, the VM's memory is not reserved in any one cell.
      memoryBytes: 0,
    }))
    .filter(({ cpuIds }) => cpuIds.length > 0)
}

/**
 * Chooses a free PCI address on the node for each device that a VM requests, preferring devices
 * that the VM already has. The address is empty if no device is available, or if the device is
 * requested by resource name, in which case KubeVirt chooses it.
 */
export function assignDevices(
  { facts }: FleetView,
  node: number,
  { devices: deviceDemands }: ComputeDemand,
  { own: currentReservation, pciAddresses: otherVmAddresses }: Assignments,
): readonly DeviceReservation[] {
  // Exclude the devices of other VMs, and devices whose IOMMU group cannot be passed through.
  const taken = new Set(otherVmAddresses)
  const { devices: addressesByType, iommuGroups } = facts(node)
  for (const [address, group] of iommuGroups) {
    if (whyGroupUnusable(group, otherVmAddresses)) taken.add(address)
  }

  const preferred = currentReservation ? [...addressesOf(currentReservation)] : []
  return deviceDemands.flatMap((demand, demandIndex) => {
    const candidates = addressesByType.get(deviceColumn(demand)) ?? []
    return Array.from({ length: demand.count }, () => {
      const [pciAddress = ''] = availableOwnFirst(candidates, preferred, taken)

      // No other VM can use the rest of the IOMMU group, so prefer those devices for this VM.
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
  const { devices: addressesByType, iommuGroups } = view.facts(node)

  // Try the assignment. A request that cannot be met gets an empty address.
  const unmetRequests = assignDevices(view, node, compute, assigned).filter(
    ({ pciAddress }) => pciAddress === '',
  )

  // Look for a device that matches such a request and is free, but is in an unusable IOMMU group.
  const { pciAddresses: otherVmAddresses } = assigned
  for (const { demandIndex } of unmetRequests) {
    const deviceType = deviceColumn(compute.devices[demandIndex]!)
    for (const address of addressesByType.get(deviceType) ?? []) {
      if (otherVmAddresses.has(address)) continue

      const conflict = whyGroupUnusable(iommuGroups.get(address) ?? [], otherVmAddresses)
      if (conflict) return `device ${address} shares its IOMMU group with ${conflict}`
    }
  }

  return null
}

/** The drivers that the kernel allows in the IOMMU group of a guest's device. */
const SAFE_DRIVER = /^(.*vfio.pci|pci-stub|pcieport)$/

/**
 * Describes the device that prevents passthrough of an IOMMU group, because another VM has it or a
 * host driver is bound to it. Returns undefined if the group is usable.
 */
function whyGroupUnusable(
  group: readonly PciDevice[],
  otherVmAddresses: ReadonlySet<string>,
): string | undefined {
  for (const { address, driver } of group) {
    if (otherVmAddresses.has(address)) return `${address}, which another VM has`

    if (driver && !SAFE_DRIVER.test(driver)) {
      return `${address}, which must be bound to vfio-pci instead of ${driver}`
    }
  }

  return undefined
}
