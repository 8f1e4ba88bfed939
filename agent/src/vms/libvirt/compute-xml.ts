/** Renders the CPU, memory, firmware and clock elements of a libvirt domain's XML. */
import { addressBitsFor } from '@keelson/shared/node-items'
import type { VmSpec } from '../spec.ts'
import { escapeXml } from './xml.ts'

/** Hotplug can grow a VM to this multiple of its initial size. More headroom costs it memory. */
const HOTPLUG_FACTOR = 4
const MAX_HOTPLUG_VCPUS = 128
/**
 * The size range for memory hotplug: a smaller guest would lose 64 MiB to bounce buffers for
 * addresses above 4 GiB, and QEMU's CPUs address 1 TiB.
 */
const HOTPLUG_BYTES = { least: 2 ** 30, most: 2 ** 39 }
const MEMORY_SLOTS = 16
/** The enlightenments that do not depend on the CPU vendor and do not restrict live migration. */
const HYPER_V = {
  kvm: ['relaxed', 'vapic', 'vpindex', 'runtime', 'synic', 'stimer', 'reset', 'ipi'],
  // Without KVM, QEMU refuses to start with vpindex, on which most others depend.
  qemu: ['relaxed', 'vapic'],
} as const

const WINDOWS_CLOCK = [
  "<clock offset='localtime'><timer name='rtc' tickpolicy='catchup'/>",
  "<timer name='pit' tickpolicy='delay'/><timer name='hpet' present='no'/>",
  "<timer name='hypervclock' present='yes'/></clock>",
].join('')

/**
 * Renders the part of the domain XML that precedes <devices>: memory, vCPUs, pinning, NUMA,
 * firmware and clock.
 */
export function renderCompute(
  spec: VmSpec,
  machineType: string,
  virtualization: keyof typeof HYPER_V,
): string {
  const { cpuIds, hugepageSizeBytes, isWindows, memoryBytes, vcpus } = spec
  const cpuset = cpuIds.length > 0 ? ` cpuset='${cpuIds.join()}'` : ''
  const pages = `<hugepages><page size='${hugepageSizeBytes / 1024}' unit='KiB'/></hugepages>`
  const maxBytes = maxMemoryBytes(spec)

  return [
    spec.generationId ? `<genid>${spec.generationId}</genid>` : '',
    maxBytes > memoryBytes
      ? `<maxMemory slots='${MEMORY_SLOTS}' unit='b'>${maxBytes}</maxMemory>`
      : '',
    `<memory unit='b'>${memoryBytes}</memory>`,
    hugepageSizeBytes > 0 ? `<memoryBacking>${pages}</memoryBacking>` : '',
    `<vcpu placement='static'${cpuset} current='${vcpus}'>${maxVcpus(spec)}</vcpu>`,
    '<iothreads>1</iothreads>',
    renderPinning(spec),
    renderNumaBinding(spec),
    renderFirmware(spec, machineType),
    `<features><acpi/><apic/>${isWindows ? renderHyperV(HYPER_V[virtualization]) : ''}</features>`,
    renderSmbiosUuid(spec),
    renderCpu(spec),
    isWindows ? WINDOWS_CLOCK : "<clock offset='utc'/>",
  ].join('')
}

/** The XML of a DIMM for memory hotplug. */
export function renderMemory(sizeBytes: number): string {
  const target = `<target><size unit='b'>${sizeBytes}</size><node>0</node></target>`
  return `<memory model='dimm'>${target}</memory>`
}

/**
 * Renders the VM's custom SMBIOS UUID, if any, as a raw QEMU argument. libvirt's <sysinfo> cannot
 * be used: it accepts only the domain's own UUID, which has to be unique on the node.
 */
function renderSmbiosUuid({ smbiosUuid }: VmSpec): string {
  if (smbiosUuid === undefined) return ''

  return [
    "<qemu:commandline xmlns:qemu='http://libvirt.org/schemas/domain/qemu/1.0'>",
    `<qemu:arg value='-smbios'/><qemu:arg value='type=1,uuid=${smbiosUuid}'/>`,
    '</qemu:commandline>',
  ].join('')
}

function renderHyperV(features: readonly string[]): string {
  const elements = features.map((name) => `<${name} state='on'/>`)
  return `<hyperv><spinlocks state='on' retries='8191'/>${elements.join('')}</hyperv>`
}

/** The guest has one NUMA node for each host NUMA node. */
function numaCellCount({ numaNodes }: VmSpec): number {
  return numaNodes?.length ?? 1
}

/** The vCPU count up to which hotplug can grow a VM. Pinned and multi-NUMA VMs cannot grow. */
function maxVcpus(spec: VmSpec): number {
  const { cpuIds, vcpus } = spec
  if (cpuIds.length > 0 || numaCellCount(spec) > 1) return vcpus
  return Math.max(vcpus, Math.min(HOTPLUG_FACTOR * vcpus, MAX_HOTPLUG_VCPUS))
}

/**
 * The memory size up to which hotplug can grow a VM. Very small VMs, and those with huge pages or
 * several NUMA nodes, cannot grow.
 */
function maxMemoryBytes(spec: VmSpec): number {
  const { hugepageSizeBytes, memoryBytes } = spec
  const isFixed =
    hugepageSizeBytes > 0 || numaCellCount(spec) > 1 || memoryBytes < HOTPLUG_BYTES.least

  return isFixed ? memoryBytes : Math.min(HOTPLUG_FACTOR * memoryBytes, HOTPLUG_BYTES.most)
}

/** Renders the <cpu> element: model, topology, physical address width and guest NUMA nodes. */
function renderCpu(spec: VmSpec): string {
  const { cpuModel, memoryBytes } = spec
  const usesHostCpu = cpuModel === 'host-model' || cpuModel === 'host-passthrough'
  const attributes = usesHostCpu ? `mode='${cpuModel}'` : "mode='custom' match='exact'"
  const model = usesHostCpu ? '' : `<model fallback='forbid'>${escapeXml(cpuModel)}</model>`

  const sockets = socketCount(spec)
  const cores = maxVcpus(spec) / sockets
  const topology = `<topology sockets='${sockets}' dies='1' cores='${cores}' threads='1'/>`

  // Memory hotplug needs a NUMA node to plug into.
  const hasCells = numaCellCount(spec) > 1 || maxMemoryBytes(spec) > memoryBytes
  const numa = hasCells ? renderNumaCells(spec) : ''
  return `<cpu ${attributes}>${model}${topology}${renderAddressWidth(spec)}${numa}</cpu>`
}

/**
 * The number of CPU sockets that the guest sees. Normally each vCPU is its own socket, because QEMU
 * 7.2 and 10.0 report different features (ht, cmp_legacy) for a multi-core socket, so libvirt
 * refuses to migrate such a guest between them.
 *
 * These VMs get one multi-core socket per NUMA node instead: those of hardware version 1, pinned or
 * NUMA-bound VMs, which never migrate, and Windows, whose desktop editions use at most two sockets.
 */
function socketCount(spec: VmSpec): number {
  const { cpuIds, hardwareVersion = 1, isWindows, numaNodes } = spec
  const hasMultiCoreSockets =
    hardwareVersion < 2 || isWindows || cpuIds.length > 0 || numaNodes !== undefined

  return hasMultiCoreSockets ? numaCellCount(spec) : maxVcpus(spec)
}

/**
 * Renders <maxphysaddr> for a VM whose memory needs more address bits than QEMU's default. A
 * host-passthrough guest needs none, because it inherits the host CPU's address width.
 */
function renderAddressWidth({ cpuModel, memoryBytes }: VmSpec): string {
  const bits = cpuModel === 'host-passthrough' ? undefined : addressBitsFor(memoryBytes)
  return bits === undefined ? '' : `<maxphysaddr mode='emulate' bits='${bits}'/>`
}

/**
 * Renders the guest's NUMA nodes, and divides its vCPUs and memory evenly among them. Memory is
 * split at multiples of 1 MiB, or of the huge page size.
 */
function renderNumaCells(spec: VmSpec): string {
  const cellCount = numaCellCount(spec)
  const vcpusPerCell = maxVcpus(spec) / cellCount
  const unitBytes = Math.max(2 ** 20, spec.hugepageSizeBytes)
  const totalUnits = spec.memoryBytes / unitBytes
  const memoryStartOf = (cell: number): number =>
    Math.ceil((totalUnits * cell) / cellCount) * unitBytes

  const cells = Array.from({ length: cellCount }, (_, id) => {
    const cpus = `${id * vcpusPerCell}-${(id + 1) * vcpusPerCell - 1}`
    const cellBytes = memoryStartOf(id + 1) - memoryStartOf(id)
    return `<cell id='${id}' cpus='${cpus}' memory='${cellBytes}' unit='b'/>`
  })

  return `<numa>${cells.join('')}</numa>`
}

/** Pins each vCPU. QEMU's other threads get the remaining dedicated CPUs, or share the vCPUs'. */
function renderPinning({ cpuIds, vcpus }: VmSpec): string {
  if (cpuIds.length === 0) return ''

  const pins = cpuIds.slice(0, vcpus).map((id, vcpu) => `<vcpupin vcpu='${vcpu}' cpuset='${id}'/>`)
  const emulatorCpus = cpuIds.length > vcpus ? cpuIds.slice(vcpus) : cpuIds
  const cpuset = `cpuset='${emulatorCpus.join()}'`
  return `<cputune>${pins.join('')}<emulatorpin ${cpuset}/><iothreadpin iothread='1' ${cpuset}/></cputune>`
}

/**
 * Renders <numatune>, which binds the memory of each guest NUMA node to its host NUMA node. Returns
 * an empty string for a VM without NUMA binding.
 */
function renderNumaBinding({ numaNodes }: VmSpec): string {
  if (numaNodes === undefined) return ''

  const cells = numaNodes.map(
    (hostNumaNode, cell) => `<memnode cellid='${cell}' mode='strict' nodeset='${hostNumaNode}'/>`,
  )

  const memoryPolicy = `<memory mode='strict' nodeset='${numaNodes.join()}'/>`

  // With a single NUMA node, the policy for the whole memory is enough.
  const cellPolicies = cells.length > 1 ? cells.join('') : ''
  return `<numatune>${memoryPolicy}${cellPolicies}</numatune>`
}

/**
 * Renders the <os> element for BIOS (the default), UEFI, or UEFI with Secure Boot. libvirt selects
 * the UEFI firmware files, and stores each VM's variables on its node.
 */
function renderFirmware({ firmware }: VmSpec, machineType: string): string {
  const type = `<type arch='x86_64' machine='${escapeXml(machineType)}'>hvm</type>`
  if (firmware === undefined) return `<os>${type}</os>`

  const enabled = firmware === 'UefiSecureBoot' ? 'yes' : 'no'
  const features = ['secure-boot', 'enrolled-keys'].map(
    (name) => `<feature enabled='${enabled}' name='${name}'/>`,
  )

  return `<os firmware='efi'>${type}<firmware>${features.join('')}</firmware></os>`
}
