/** Reads a node's resources for VMs from its record and inventory. */
import { parseCpuList } from '@keelson/shared/hardware'
import type {
  FactsBySection,
  HardwareSection,
  Node,
  NumaNode,
  PciDevice,
  SectionName,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'

/** A NUMA node, called a cell here to distinguish it from a cluster node. */
export interface NumaCell {
  readonly id: number
  readonly cpuIds: readonly number[]
  readonly memoryBytes: number
  /** Bytes of hugepages by page size. */
  readonly hugepages: ReadonlyMap<number, number>
}

/** A node's hardware, mostly from its inventory. Undefined means unknown. */
export interface NodeFacts {
  /** As in kubernetes.io/arch. */
  readonly architecture: string | undefined
  readonly cpuVendor: string | undefined
  /** The features that every CPU has, by their kernel flag names. */
  readonly cpuFlags: ReadonlySet<string> | undefined
  readonly physicalAddressBits: number | undefined
  /** The members of each passthrough device's IOMMU group, by the device's address. */
  readonly iommuGroups: ReadonlyMap<string, readonly PciDevice[]>
  readonly cells: readonly NumaCell[]
  /** Names of bridges and links. */
  readonly links: ReadonlySet<string>
  readonly kvm: boolean
  readonly tpm: boolean
  /** Addresses of the devices that may be given to guests, by column name. */
  readonly devices: ReadonlyMap<string, readonly string[]>
  /** Bytes of hugepages by page size, for the whole node. */
  readonly hugepages: ReadonlyMap<number, number>
}

/** Node label that says how many devices of a resource a node has: "device.keelson.io/<name>". */
export const DEVICE_LABEL_PREFIX = 'device.keelson.io/'
/** Node label that says a node reaches a network: "network.keelson.io/<name>". */
export const NETWORK_LABEL_PREFIX = 'network.keelson.io/'

const ARCHITECTURES: Readonly<Record<string, string>> = { x86_64: 'amd64', aarch64: 'arm64' }
/** The kernel driver that devices are bound to for PCI passthrough. */
const PASSTHROUGH_DRIVER = 'vfio-pci'
/** Limits the list that is allocated for a device label, whose value can be any number. */
const MAX_DEVICES_PER_LABEL = 1024

/** The scheduler's resource name for hugepages of a size; undefined unless it is 2 MiB or 1 GiB. */
export function hugepageColumn(pageBytes: number): string | undefined {
  if (pageBytes === 2 ** 21) return 'hugepages-2Mi'
  return pageBytes === 2 ** 30 ? 'hugepages-1Gi' : undefined
}

/**
 * The scheduler's resource name for a device type: its Kubernetes resource name if given, or else
 * its PCI ID. A slash in the resource name becomes a dot, as in label keys.
 */
export function deviceColumn({ resource, pciId }: { resource: string; pciId: string }): string {
  return `device/${resource === '' ? pciId : resource.replace('/', '.')}`
}

/** Reads a node's hardware facts from its inventory, labels and capabilities. */
export function readNodeFacts(state: StateView, name: string): NodeFacts {
  const node = state.nodes.get(name)
  const cpu = inventoryFacts(state, name, 'cpu')
  const os = inventoryFacts(state, name, 'os')
  const labels = node?.meta.labels ?? {}
  const reportedArchitecture = cpu?.architecture
  const architecture =
    reportedArchitecture && (ARCHITECTURES[reportedArchitecture] ?? reportedArchitecture)

  return {
    architecture: labels['kubernetes.io/arch'] ?? architecture,
    cpuVendor: cpu?.packages[0]?.vendor,
    cpuFlags: cpu && flagsOf(cpu),
    physicalAddressBits: cpu?.physicalAddressBits,
    iommuGroups: iommuGroupsOf(inventoryFacts(state, name, 'pci')?.devices ?? NO_DEVICES),
    cells: cellsOf(inventoryFacts(state, name, 'numa') ?? NO_CELLS),
    links: linksWithBridges(state, name),
    kvm: os?.kvmDevice === true || node?.status.capabilities.includes('kvm') === true,
    tpm:
      (inventoryFacts(state, name, 'system')?.tpmVersion ?? '') !== '' ||
      node?.status.capabilities.includes('tpm') === true,
    devices: devicesOf(inventoryFacts(state, name, 'pci'), labels),
    hugepages: hugepagesOf(inventoryFacts(state, name, 'memory')?.hugePages ?? []),
  }
}

/** The inventory lists a new bridge only after the node's next hardware scan. */
function linksWithBridges(state: StateView, node: string): ReadonlySet<string> {
  const links = linksOf(inventoryFacts(state, node, 'nics') ?? NO_LINKS)
  const table = state.table('ovsBridge')
  const unlisted = table
    .idsWithPrefix(`${node}/`)
    .map((id) => table.get(id)!)
    .filter(({ meta, status }) => status.phase === 'Ready' && !links.has(meta.name))

  return unlisted.length === 0 ? links : links.union(new Set(unlisted.map(({ meta }) => meta.name)))
}

const NO_CELLS: FactsBySection['numa'] = { nodes: [] }
const NO_DEVICES: readonly PciDevice[] = []
const NO_LINKS: FactsBySection['nics'] = { links: [] }

/** Caches a function's result by the identity of an inventory section, which rarely changes. */
export function memoizeBySection<K extends object, V>(
  read: (sectionFacts: K) => V,
): (sectionFacts: K) => V {
  const cache = new WeakMap<K, V>()

  return (sectionFacts) => {
    let value = cache.get(sectionFacts)
    if (value === undefined) {
      value = read(sectionFacts)
      cache.set(sectionFacts, value)
    }

    return value
  }
}

const flagsOf = memoizeBySection(
  (cpu: FactsBySection['cpu']): ReadonlySet<string> => new Set(cpu.flags),
)

const cellsOf = memoizeBySection((numa: FactsBySection['numa']): readonly NumaCell[] =>
  numa.nodes.map(cellOf),
)

/** Maps the address of each passthrough device to all devices in its IOMMU group. */
const iommuGroupsOf = memoizeBySection(
  (devices: readonly PciDevice[]): NodeFacts['iommuGroups'] => {
    // A device without an IOMMU group forms a group of its own.
    const keyOf = ({ address, iommuGroup }: PciDevice): number | string => iommuGroup ?? address
    const groups = Map.groupBy(devices, keyOf)
    const passthroughDevices = devices.filter(({ driver }) => driver === PASSTHROUGH_DRIVER)
    return new Map(passthroughDevices.map((device) => [device.address, groups.get(keyOf(device))!]))
  },
)

const linksOf = memoizeBySection(
  (nics: FactsBySection['nics']): ReadonlySet<string> =>
    new Set(nics.links.map((link) => link.name)),
)

function inventoryFacts<N extends SectionName>(
  state: StateView,
  node: string,
  section: N,
): FactsBySection[N] | undefined {
  const record: HardwareSection | undefined = state.inventory.get(`${node}/${section}`)
  return record?.facts as FactsBySection[N] | undefined
}

/** Converts a NUMA node from the inventory. The resulting `memoryBytes` excludes hugepages. */
function cellOf({ cpus, hugePages, id, memoryBytes }: NumaNode): NumaCell {
  const hugepages = hugepagesOf(hugePages)
  let hugepageBytes = 0
  for (const bytes of hugepages.values()) hugepageBytes += bytes

  return {
    id,
    cpuIds: parseCpuList(cpus),
    memoryBytes: Math.max(0, (memoryBytes ?? 0) - hugepageBytes),
    hugepages,
  }
}

/** The total bytes of hugepages, by page size. */
function hugepagesOf(
  pages: readonly { readonly pageBytes: number; readonly total: number }[],
): Map<number, number> {
  return new Map(pages.map(({ pageBytes, total }) => [pageBytes, pageBytes * total]))
}

/**
 * Lists the PCI addresses of the devices that VMs can use on a node, by device type. Includes
 * devices that are bound to vfio-pci, and devices that node labels declare.
 */
function devicesOf(
  pci: FactsBySection['pci'] | undefined,
  labels: Readonly<Record<string, string>>,
): Map<string, readonly string[]> {
  const devices = new Map<string, string[]>()
  for (const { address, deviceId = '', driver, vendorId = '' } of pci?.devices ?? []) {
    if (driver !== PASSTHROUGH_DRIVER) continue

    const pciId = `${vendorId.replace(/^0x/, '')}:${deviceId.replace(/^0x/, '')}`.toLowerCase()
    const column = deviceColumn({ resource: '', pciId })
    devices.set(column, [...(devices.get(column) ?? []), address])
  }

  for (const [label, value] of Object.entries(labels)) {
    const count = Number(value)
    if (!label.startsWith(DEVICE_LABEL_PREFIX) || !Number.isInteger(count) || count < 0) continue

    // A label gives only a count, so each of its devices gets an empty address.
    const column = `device/${label.slice(DEVICE_LABEL_PREFIX.length)}`
    devices.set(column, new Array<string>(Math.min(count, MAX_DEVICES_PER_LABEL)).fill(''))
  }

  return devices
}

const GIB = 2 ** 30
const NO_PODS = { cpuMillis: 0, memoryBytes: 0 }

/**
 * A node's capacity for VMs, by resource; undefined if unknown. Allocatable amounts are used as
 * reported. If the node reports only totals, one logical CPU and 5 % of the memory (at least 1 GiB)
 * are reserved for the host, and hugepages are subtracted. Pod usage is subtracted in both cases.
 */
export function vmCapacity(
  node: Node | undefined,
  { devices, hugepages }: NodeFacts,
): Readonly<Record<string, number>> | undefined {
  const devicesAndHugepages: Record<string, number> = {}
  for (const [column, addresses] of devices) devicesAndHugepages[column] = addresses.length

  let hugepageBytes = 0
  for (const [pageBytes, bytes] of hugepages) {
    hugepageBytes += bytes
    const column = hugepageColumn(pageBytes)
    if (column !== undefined) devicesAndHugepages[column] = bytes
  }

  const { allocatable, capacity: totals, podUse = NO_PODS } = node?.status ?? {}
  const capacityAfterPods = (memoryBytes: number, cpuMillis: number) => ({
    ...devicesAndHugepages,
    memory: Math.max(0, memoryBytes - podUse.memoryBytes),
    cpu: Math.max(0, cpuMillis - podUse.cpuMillis),
  })

  if (allocatable) return capacityAfterPods(allocatable.memoryBytes, allocatable.cpuMillis)
  if (!totals || totals.memoryBytes <= 0 || totals.cpuMillis <= 0) return undefined

  const hostReservedBytes = Math.max(GIB, Math.ceil(totals.memoryBytes * 0.05))
  const hostReservedCpuMillis = 1000
  return capacityAfterPods(
    totals.memoryBytes - hostReservedBytes - hugepageBytes,
    totals.cpuMillis - hostReservedCpuMillis,
  )
}
