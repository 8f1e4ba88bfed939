/** Chooses the CPUs and PCI devices that a VM has to itself on a node. */
import type {
  ComputeDemand,
  DeviceReservation,
  HostReservation,
  NumaReservation,
} from '@keelson/shared/model'
import type { VmRecord } from '../../state/index.ts'
import { dedicatedCpus, deviceColumn, type FleetView } from '../view/index.ts'
import type { PlacedThing } from './neighbours.ts'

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
  planned: readonly PlacedThing[],
): Assignments {
  const node = fleet.hosts[host]!.name
  const reservedBy = ({ status }: VmRecord): HostReservation | undefined => {
    if (status.node === node) return status.reserved
    return status.targetNode === node ? status.targetReserved : undefined
  }
  const neighbours = [...state.hosts.machinesOn(node)]
    .filter((name) => name !== vm)
    .map((name): VmRecord => state.virtualMachines.get(name)!)
  const others = planned
    .filter(({ hosts }) => hosts.includes(host))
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
  host: number,
  compute: ComputeDemand,
  assigned: Assignments,
): readonly NumaReservation[] {
  const { cells } = facts(host)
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
  host: number,
  { devices }: ComputeDemand,
  { own, pciAddresses }: Assignments,
): readonly DeviceReservation[] {
  const taken = new Set(pciAddresses)
  return devices.flatMap((demand, demandIndex) => {
    const all = facts(host).devices.get(deviceColumn(demand)) ?? []
    return Array.from({ length: demand.count }, () => {
      const [pciAddress = ''] = ownFirst(all, own ? addressesOf(own) : [], taken)
      taken.add(pciAddress)
      return { demandIndex, pciAddress }
    })
  })
}
