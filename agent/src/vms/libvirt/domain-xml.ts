/**
 * A machine as libvirt defines it. Choices that are the same for all machines:
 *
 * - What the guest has synced is on the volume (`cache='none'`), and what it frees goes back to the
 *   pool.
 * - A volume that cannot be written pauses the guest, which would take its disk for broken.
 * - Whether it starts again is decided by the agent: for libvirt every end is one.
 */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { seedPath } from '../cloud-init/index.ts'
import type { DiskBus, DiskSpec, MachineSpec, Seed } from '../spec.ts'

/** What the definition of a machine takes from its host. */
export interface DomainHost {
  /** Where the devices of volumes are, by their names. */
  readonly deviceDirectory: string
  /** Where the sockets of serial consoles are, as "<uid>.console". */
  readonly consoleDirectory: string
  /** Runs guests on the processor, or emulates it. */
  readonly virtualization: 'kvm' | 'qemu'
  /** Bridges of the kernel; all others are those of Open vSwitch. */
  readonly kernelBridges: ReadonlySet<string>
}

/** What our machines carry in their metadata. */
export interface Mark {
  /** Changes with everything that libvirt is told. */
  readonly definition: string
  /** Changes with what takes effect at the next start only. */
  readonly compute: string
  readonly stopSeconds: number
}

/** A disk that a machine has. */
export interface DomainDisk {
  /** Path of its device; "" for a seed, which is none. */
  readonly device: string
  /** As libvirt calls it, such as "vda". */
  readonly target: string
}

/** For disks and the machine's own devices. None can be added while it runs. */
const PORTS = 20
/** What can change while it runs is compared with the guest itself, and is in no mark. */
const WHILE_RUNNING = { vcpus: 1, memoryBytes: 0, interfaces: [] } as const
/** A guest can grow to so many times what it began with: each place that is kept costs it some. */
const GROWTH = 4
const MOST_GROWN_VCPUS = 128
/**
 * Memory grows within these sizes: a smaller guest would lose 64 MiB to buffers for addresses above
 * 4 GiB, and QEMU's processors address 1 TiB.
 */
const GROWING_BYTES = { least: 2 ** 30, most: 2 ** 39 }
const MEMORY_SLOTS = 16
/** Of seeds, which stand apart: Linux does not look for what comes after a place that is empty. */
const SEED_TARGET = 'sdo'
const SEED_ADDRESS = "<address type='drive' controller='0' bus='0' target='1' unit='0'/>"
const BUSES: Readonly<Record<DiskBus, { readonly bus: string; readonly prefix: string }>> = {
  Virtio: { bus: 'virtio', prefix: 'vd' },
  Scsi: { bus: 'scsi', prefix: 'sd' },
  Sata: { bus: 'sata', prefix: 'sd' },
}
const ENTITIES: Readonly<Record<string, string>> = {
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
  "'": '&apos;',
  '"': '&quot;',
}

/** A text or number as XML has it, also between quotes. */
export function escapeXml(value: string | number): string {
  return String(value).replace(/[&<>'"]/g, (character) => ENTITIES[character]!)
}

/** The definition of a machine, with its mark; disks that it has keep what they are called. */
export function renderDomain(
  uid: string,
  spec: MachineSpec,
  disks: readonly DomainDisk[],
  host: DomainHost,
): { readonly xml: string; readonly mark: Mark } {
  const { stopSeconds } = spec
  const targets = targetsOf(spec.disks, disks, host)
  const body = renderBody(uid, spec, host)
  const plugs = spec.disks.flatMap((disk, index) => [
    renderDisk(disk, targets[index]!, host, `<boot order='${index + 1}'/>`),
    ...(disk.seed ? [renderSeed(disk.seed, host)] : []),
  ])
  const title = `<title>${escapeXml(spec.name)}</title>`
  const fixed = renderBody(uid, { ...spec, ...WHILE_RUNNING }, host)
  const compute = digest(host.virtualization, ...fixed)
  const definition = digest(compute, title, String(stopSeconds), ...body, ...plugs)
  const mark = { definition, compute, stopSeconds }
  const xml = [
    `<domain type='${host.virtualization}'>`,
    `<name>${escapeXml(uid)}</name><uuid>${escapeXml(uid)}</uuid>${title}`,
    `<metadata><keelson:machine xmlns:keelson='urn:keelson:machine' definition='${mark.definition}'`,
    ` compute='${mark.compute}' stop-seconds='${stopSeconds}'/></metadata>`,
    body[0],
    '<devices>',
    ...plugs,
    body[1],
    '</devices></domain>',
  ]
  return { xml: `${xml.join('\n')}\n`, mark }
}

/** The element of one disk; `boot` says when it is booted from. */
export function renderDisk(
  { bus, isReadOnly, name, volume }: DiskSpec,
  target: string,
  { deviceDirectory }: DomainHost,
  boot = '',
): string {
  // There are no SATA disks that cannot be written, but there are CD-ROMs.
  const device = bus === 'Sata' && isReadOnly ? 'cdrom' : 'disk'
  const space = isReadOnly ? '' : " discard='unmap' detect_zeroes='unmap'"
  const thread = bus === 'Virtio' ? " iothread='1'" : ''
  const serial = /^[\w .+-]+$/.test(name) ? `<serial>${escapeXml(name)}</serial>` : ''
  return [
    `<disk type='block' device='${device}'>`,
    `<driver name='qemu' type='raw' cache='none' io='native' error_policy='stop'${space}${thread}/>`,
    `<source dev='${escapeXml(join(deviceDirectory, volume))}'/>`,
    `<target dev='${target}' bus='${BUSES[bus].bus}'/>`,
    `${isReadOnly ? '<readonly/>' : ''}${serial}${boot}</disk>`,
  ].join('')
}

/** A seed is a CD: a guest that moves to a host which has not made it goes on without. */
function renderSeed({ name }: Seed, { deviceDirectory }: DomainHost): string {
  const file = escapeXml(seedPath(deviceDirectory, name))
  return [
    `<disk type='file' device='cdrom'><driver name='qemu' type='raw'/>`,
    `<source file='${file}' startupPolicy='requisite'/>`,
    `<target dev='${SEED_TARGET}' bus='scsi'/><readonly/>${SEED_ADDRESS}</disk>`,
  ].join('')
}

/** What libvirt calls the disks: what it does already, else the next free name. */
export function targetsOf(
  disks: readonly DiskSpec[],
  known: readonly DomainDisk[],
  { deviceDirectory }: DomainHost,
): readonly string[] {
  const taken = new Set([SEED_TARGET, ...known.map(({ target }) => target)])
  return disks.map(({ bus, volume }) => {
    const { prefix } = BUSES[bus]
    const device = join(deviceDirectory, volume)
    const own = known.find((disk) => disk.device === device)?.target
    if (own?.startsWith(prefix)) return own
    let index = 0
    while (taken.has(prefix + letters(index))) index++
    const target = prefix + letters(index)
    taken.add(target)
    return target
  })
}

/** "a" to "z", then "aa", "ab", … */
function letters(index: number): string {
  const last = String.fromCharCode(97 + (index % 26))
  return index < 26 ? last : letters(Math.floor(index / 26) - 1) + last
}

/** Everything but disks: what stands before the devices, and the devices. */
function renderBody(
  uid: string,
  spec: MachineSpec,
  { consoleDirectory, kernelBridges }: DomainHost,
): readonly [string, string] {
  const { cpuIds, cpuModel, devices, hugepageSizeBytes, interfaces, memoryBytes, vcpus } = spec
  const cpuset = cpuIds.length > 0 ? ` cpuset='${cpuIds.join()}'` : ''
  const pins = cpuIds.length === vcpus ? cpuIds : []
  const cpu =
    cpuModel === 'host-model' || cpuModel === 'host-passthrough'
      ? `mode='${cpuModel}'>`
      : `mode='custom' match='exact'><model fallback='forbid'>${escapeXml(cpuModel)}</model>`
  const pages = `<hugepages><page size='${hugepageSizeBytes / 1024}' unit='KiB'/></hugepages>`
  const mostVcpus =
    cpuIds.length > 0 ? vcpus : Math.max(vcpus, Math.min(GROWTH * vcpus, MOST_GROWN_VCPUS))
  const [growth, cells] = renderGrowth(spec, mostVcpus)
  const head = [
    growth,
    `<memory unit='b'>${memoryBytes}</memory>`,
    hugepageSizeBytes > 0 ? `<memoryBacking>${pages}</memoryBacking>` : '',
    `<vcpu placement='static'${cpuset} current='${vcpus}'>${mostVcpus}</vcpu><iothreads>1</iothreads>`,
    `<cputune>${pins.map((id, index) => `<vcpupin vcpu='${index}' cpuset='${id}'/>`).join('')}`,
    `</cputune>${renderFirmware(spec)}`,
    '<features><acpi/><apic/></features>',
    `<cpu ${cpu}<topology sockets='1' dies='1' cores='${mostVcpus}' threads='1'/>${cells}</cpu>`,
    "<clock offset='utc'/><on_poweroff>destroy</on_poweroff><on_reboot>restart</on_reboot>",
    '<on_crash>destroy</on_crash>',
  ]
  const console = escapeXml(join(consoleDirectory, `${uid}.console`))
  const all = [
    "<controller type='scsi' model='virtio-scsi'/><controller type='pci' model='pcie-root'/>",
    "<controller type='pci' model='pcie-root-port'/>".repeat(
      PORTS + interfaces.length + devices.length,
    ),
    ...interfaces.map((one) => renderInterface(one, kernelBridges)),
    ...devices.map(renderDevice),
    spec.hasTpm ? "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>" : '',
    `<serial type='unix'><source mode='bind' path='${console}'/></serial>`,
    "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>",
    "<video><model type='vga'/></video><panic model='isa'/>",
    "<memballoon model='virtio'><stats period='10'/></memballoon>",
    "<rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>",
  ]
  return [head.join(''), all.join('')]
}

/** Room for more memory, and the NUMA node that it is plugged into; empty where there is none. */
function renderGrowth(
  { hugepageSizeBytes, memoryBytes }: MachineSpec,
  mostVcpus: number,
): readonly [string, string] {
  const mostBytes = Math.min(GROWTH * memoryBytes, GROWING_BYTES.most)
  if (hugepageSizeBytes > 0 || memoryBytes < GROWING_BYTES.least || mostBytes <= memoryBytes)
    return ['', '']
  return [
    `<maxMemory slots='${MEMORY_SLOTS}' unit='b'>${mostBytes}</maxMemory>`,
    `<numa><cell id='0' cpus='0-${mostVcpus - 1}' memory='${memoryBytes}' unit='b'/></numa>`,
  ]
}

/** The element of more memory. */
export function renderMemory(sizeBytes: number): string {
  const target = `<target><size unit='b'>${sizeBytes}</size><node>0</node></target>`
  return `<memory model='dimm'>${target}</memory>`
}

/** libvirt finds the files of UEFI, and keeps the variables of each machine on its host. */
function renderFirmware({ firmware }: MachineSpec): string {
  const type = "<type arch='x86_64' machine='q35'>hvm</type>"
  if (firmware === undefined) return `<os>${type}</os>`
  const enabled = firmware === 'UefiSecureBoot' ? 'yes' : 'no'
  const features = ['secure-boot', 'enrolled-keys'].map(
    (name) => `<feature enabled='${enabled}' name='${name}'/>`,
  )
  return `<os firmware='efi'>${type}<firmware>${features.join('')}</firmware></os>`
}

/** What the host calls the link of an interface. */
export function linkOf({ macAddress }: InterfaceSpec): string {
  return `vm${macAddress.replaceAll(':', '').toLowerCase()}`
}

/** What libvirt calls a network card: another one whenever anything about it differs. */
export function aliasOf({ bridge, macAddress, mtuBytes, port }: InterfaceSpec): string {
  return `ua-${digest(macAddress.toLowerCase(), bridge, port, String(mtuBytes))}`
}

/** The element of a network card. */
export function renderInterface(one: InterfaceSpec, kernelBridges: ReadonlySet<string>): string {
  const { bridge, macAddress, mtuBytes } = one
  const place = kernelBridges.has(bridge)
    ? `type='bridge'><source bridge='${escapeXml(bridge)}'/>`
    : "type='ethernet'>"
  return [
    `<interface ${place}<mac address='${escapeXml(macAddress)}'/><target dev='${linkOf(one)}'/>`,
    `<alias name='${aliasOf(one)}'/>`,
    `<model type='virtio'/>${mtuBytes > 0 ? `<mtu size='${mtuBytes}'/>` : ''}</interface>`,
  ].join('')
}

function renderDevice(address: string): string {
  const [part, slot, bus, domain = '0'] = address.split(/[:.]/).reverse()
  const place = `domain='0x${domain}' bus='0x${bus}' slot='0x${slot}' function='0x${part}'`
  const source = `<source><address ${place}/></source>`
  return `<hostdev mode='subsystem' type='pci' managed='yes'>${source}</hostdev>`
}

function digest(...texts: readonly string[]): string {
  return createHash('sha256').update(texts.join('\n')).digest('hex').slice(0, 16)
}
