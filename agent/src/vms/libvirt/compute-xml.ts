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

/** The elements that come before the devices. */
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

/** libvirt's <sysinfo> accepts only the domain's own UUID, which has to be unique on the node. */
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

function maxVcpus(spec: VmSpec): number {
  const { cpuIds, vcpus } = spec
  if (cpuIds.length > 0 || numaCellCount(spec) > 1) return vcpus
  return Math.max(vcpus, Math.min(HOTPLUG_FACTOR * vcpus, MAX_HOTPLUG_VCPUS))
}

function maxMemoryBytes(spec: VmSpec): number {
  const { hugepageSizeBytes, memoryBytes } = spec
  const isFixed =
    hugepageSizeBytes > 0 || numaCellCount(spec) > 1 || memoryBytes < HOTPLUG_BYTES.least

  return isFixed ? memoryBytes : Math.min(HOTPLUG_FACTOR * memoryBytes, HOTPLUG_BYTES.most)
}

function renderCpu(spec: VmSpec): string {
  const { cpuModel, memoryBytes } = spec
  const model =
    cpuModel === 'host-model' || cpuModel === 'host-passthrough'
      ? `mode='${cpuModel}'>`
      : `mode='custom' match='exact'><model fallback='forbid'>${escapeXml(cpuModel)}</model>`

  const sockets = socketCount(spec)
  const cores = maxVcpus(spec) / sockets
  const topology = `<topology sockets='${sockets}' dies='1' cores='${cores}' threads='1'/>`

  // Memory hotplug needs a NUMA node to plug into.
  const hasCells = numaCellCount(spec) > 1 || maxMemoryBytes(spec) > memoryBytes
  return `<cpu ${model}${topology}${renderAddressWidth(spec)}${hasCells ? renderNumaCells(spec) : ''}</cpu>`
}

/**
 * QEMU 7.2 and 10.0 report different features (ht, cmp_legacy) for a socket with several cores, so
 * libvirt refuses to migrate such a guest between them. Cores remain for guests that never migrate,
 * and for Windows, whose desktop editions use at most two sockets.
 */
function socketCount(spec: VmSpec): number {
  const { cpuIds, hardwareVersion = 1, isWindows, numaNodes } = spec
  const hasCores = hardwareVersion < 2 || isWindows || cpuIds.length > 0 || numaNodes !== undefined
  return hasCores ? numaCellCount(spec) : maxVcpus(spec)
}

/** A host-passthrough guest already has the width of its node. */
function renderAddressWidth({ cpuModel, memoryBytes }: VmSpec): string {
  const bits = cpuModel === 'host-passthrough' ? undefined : addressBitsFor(memoryBytes)
  return bits === undefined ? '' : `<maxphysaddr mode='emulate' bits='${bits}'/>`
}

function renderNumaCells(spec: VmSpec): string {
  const count = numaCellCount(spec)
  const cores = maxVcpus(spec) / count
  const unitBytes = Math.max(2 ** 20, spec.hugepageSizeBytes)
  const startOf = (cell: number): number =>
    Math.ceil(((spec.memoryBytes / unitBytes) * cell) / count) * unitBytes

  const cells = Array.from({ length: count }, (_, id) => {
    const cpus = `${id * cores}-${(id + 1) * cores - 1}`
    return `<cell id='${id}' cpus='${cpus}' memory='${startOf(id + 1) - startOf(id)}' unit='b'/>`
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

function renderNumaBinding({ numaNodes }: VmSpec): string {
  if (numaNodes === undefined) return ''

  const cells = numaNodes.map(
    (id, cell) => `<memnode cellid='${cell}' mode='strict' nodeset='${id}'/>`,
  )

  const memoryPolicy = `<memory mode='strict' nodeset='${numaNodes.join()}'/>`
  return `<numatune>${memoryPolicy}${cells.length > 1 ? cells.join('') : ''}</numatune>`
}

/** libvirt selects the UEFI firmware files, and stores each VM's variables on its node. */
function renderFirmware({ firmware }: VmSpec, machineType: string): string {
  const type = `<type arch='x86_64' machine='${escapeXml(machineType)}'>hvm</type>`
  if (firmware === undefined) return `<os>${type}</os>`

  const enabled = firmware === 'UefiSecureBoot' ? 'yes' : 'no'
  const features = ['secure-boot', 'enrolled-keys'].map(
    (name) => `<feature enabled='${enabled}' name='${name}'/>`,
  )

  return `<os firmware='efi'>${type}<firmware>${features.join('')}</firmware></os>`
}
