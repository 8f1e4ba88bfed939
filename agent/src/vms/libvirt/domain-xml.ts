/**
 * Renders a VM as libvirt domain XML. These settings apply to all VMs:
 *
 * - Data that the guest has synced is on the volume (`cache='none'`), and discarded blocks return
 *   to the pool.
 * - A write error pauses the guest, which would otherwise treat its disk as failed.
 * - The agent decides whether a VM restarts; libvirt treats every stop as final.
 */
import { createHash } from 'node:crypto'
import { join } from 'node:path'
import type { InterfaceSpec, VmLayout } from '@keelson/shared/node-items'
import { seedPath } from '../cloud-init/index.ts'
import type { DiskSpec, Seed, VmSpec } from '../spec.ts'
import { renderCompute } from './compute-xml.ts'
import { diskKey, interfaceKey, SEED_TARGET } from './layout.ts'
import { escapeXml } from './xml.ts'

/** The node's settings that a domain definition uses. */
export interface DomainNodeSettings {
  /** Where the devices of volumes are, by their names. */
  readonly deviceDirectory: string
  /** Where the sockets of serial consoles are, as "<uid>.console". */
  readonly consoleDirectory: string
  /** Hardware virtualization or CPU emulation. */
  readonly virtualization: 'kvm' | 'qemu'
  /** The Q35 machine types of its QEMU, with the default first. */
  readonly machineTypes: readonly string[]
  /** Bridges of the kernel; all others are those of Open vSwitch. */
  readonly kernelBridges: ReadonlySet<string>
}

/** Keelson's metadata in a domain. */
export interface DomainMetadata {
  /** Changes with any part of the libvirt definition. */
  readonly definition: string
  /** Changes with what takes effect at the next start only. */
  readonly compute: string
  readonly stopSeconds: number
  /** No volume has its UEFI variables, so the node keeps them while the VM is stopped. */
  readonly keepsNvram?: true
}

/** A VM's disk. */
export interface DomainDisk {
  /** Path of its device; "" for a seed, which is none. */
  readonly device: string
  /** As libvirt calls it, such as "vda". */
  readonly target: string
}

/** For disks and the VM's built-in devices. Ports cannot be added while it runs. */
const PORTS = 20
/** Each queue pair of an interface takes a thread on the node and two interrupts in the guest. */
const MAX_QUEUES = 8
/** What can change while it runs is compared with the guest itself, and is in no mark. */
const WHILE_RUNNING = { vcpus: 1, memoryBytes: 0, interfaces: [] } as const
const NO_LAYOUT: VmLayout = { machineType: '', pciBuses: {}, diskTargets: {} }
/** Of seeds, which stand apart: Linux does not look for what comes after a place that is empty. */
const SEED_ADDRESS = "<address type='drive' controller='0' bus='0' target='1' unit='0'/>"
/** libvirt chooses the socket, in a directory that QEMU may write to. No TCP port is opened. */
const DISPLAY = [
  "<graphics type='vnc'><listen type='socket'/></graphics>",
  "<video><model type='vga'/></video><input type='tablet' bus='usb'/>",
].join('')

/** A VM's domain definition, with Keelson's metadata marker. */
export function renderDomain(
  uid: string,
  spec: VmSpec,
  layout: VmLayout,
  node: DomainNodeSettings,
): { readonly xml: string; readonly metadata: DomainMetadata } {
  const { stopSeconds } = spec
  const body = renderBody(uid, spec, layout, node)
  const plugs = spec.disks.flatMap((disk, index) => [
    renderDisk(disk, layout, node, renderBootOrder(spec, index)),
    ...(disk.seed ? [renderSeed(disk.seed, node)] : []),
  ])

  const title = `<title>${escapeXml(spec.name)}</title>`
  const fixed = renderBody(uid, { ...spec, ...WHILE_RUNNING }, NO_LAYOUT, node)
  const compute = digest(node.virtualization, ...fixed)
  const nvram = spec.firmware && !spec.firmwareVolume ? " nvram='keep'" : ''
  const definition = digest(compute, title, String(stopSeconds), nvram, ...body, ...plugs)
  const metadata: DomainMetadata = {
    definition,
    compute,
    stopSeconds,
    ...(nvram && { keepsNvram: true }),
  }

  const xml = [
    `<domain type='${node.virtualization}'>`,
    `<name>${escapeXml(uid)}</name><uuid>${escapeXml(uid)}</uuid>${title}`,
    `<metadata><keelson:machine xmlns:keelson='urn:keelson:machine' definition='${metadata.definition}'`,
    ` compute='${metadata.compute}' stop-seconds='${stopSeconds}'${nvram}/></metadata>`,
    body[0],
    '<on_poweroff>destroy</on_poweroff><on_reboot>restart</on_reboot><on_crash>destroy</on_crash>',
    '<devices>',
    ...plugs,
    body[1],
    '</devices></domain>',
  ]

  return { xml: `${xml.join('\n')}\n`, metadata }
}

function renderBootOrder({ bootsFirstDiskOnly }: VmSpec, index: number): string {
  return bootsFirstDiskOnly && index > 0 ? '' : `<boot order='${index + 1}'/>`
}

/** The element of one disk; `boot` says when it is booted from. */
export function renderDisk(
  { bus, isReadOnly, limits, name, sectorSizeBytes, volume }: DiskSpec,
  layout: VmLayout,
  { deviceDirectory }: DomainNodeSettings,
  boot = '',
): string {
  // There are no SATA disks that cannot be written, but there are CD-ROMs.
  const device = bus === 'Sata' && isReadOnly ? 'cdrom' : 'disk'
  const space = isReadOnly ? '' : " discard='unmap' detect_zeroes='unmap'"
  const target = layout.diskTargets[diskKey(volume)]!
  const thread = bus === 'Virtio' ? " iothread='1'" : ''
  const serial = /^[\w .+-]+$/.test(name) ? `<serial>${escapeXml(name)}</serial>` : ''
  return [
    `<disk type='block' device='${device}'>`,
    `<driver name='qemu' type='raw' cache='none' io='native' error_policy='stop'${space}${thread}/>`,
    `<source dev='${escapeXml(join(deviceDirectory, volume))}'/>`,
    sectorSizeBytes
      ? `<blockio logical_block_size='${sectorSizeBytes}' physical_block_size='${sectorSizeBytes}'/>`
      : '',
    `<target dev='${target}' bus='${bus.toLowerCase()}'/>`,
    bus === 'Scsi' ? renderScsiAddress(target) : renderAddress(layout, diskKey(volume)),
    limits ? `<iotune><total_iops_sec>${limits.iops}</total_iops_sec>` : '',
    limits ? `<total_bytes_sec>${limits.bytesPerSecond}</total_bytes_sec></iotune>` : '',
    `${isReadOnly ? '<readonly/>' : ''}${serial}${boot}</disk>`,
  ].join('')
}

/** libvirt would put "sdh" and later disks on an emulated LSI controller. */
function renderScsiAddress(target: string): string {
  const position = [...target.slice(2)].reduce(
    (sum, letter) => sum * 26 + letter.charCodeAt(0) - 96,
    0,
  )

  return `<address type='drive' controller='0' bus='0' target='0' unit='${position - 1}'/>`
}

/** The seed is a CD-ROM, so a VM that migrates to a node without the seed continues without it. */
function renderSeed({ name }: Seed, { deviceDirectory }: DomainNodeSettings): string {
  const file = escapeXml(seedPath(deviceDirectory, name))
  return [
    `<disk type='file' device='cdrom'><driver name='qemu' type='raw'/>`,
    `<source file='${file}' startupPolicy='requisite'/>`,
    `<target dev='${SEED_TARGET}' bus='scsi'/><readonly/>${SEED_ADDRESS}</disk>`,
  ].join('')
}

/** Empty for a device that is not on a PCIe root port. */
function renderAddress({ pciBuses }: VmLayout, key: string): string {
  const bus = pciBuses[key]
  return bus === undefined ? '' : `<address type='pci' bus='${bus}' slot='0' function='0'/>`
}

/** Everything but disks: what stands before the devices, and the devices. */
function renderBody(
  uid: string,
  spec: VmSpec,
  layout: VmLayout,
  { consoleDirectory, kernelBridges, virtualization }: DomainNodeSettings,
): readonly [string, string] {
  const { devices, interfaces } = spec
  const at = (key: string): string => renderAddress(layout, key)
  const ports = Math.max(
    PORTS + interfaces.length + devices.length,
    ...Object.values(layout.pciBuses),
  )

  const console = escapeXml(join(consoleDirectory, `${uid}.console`))
  const all = [
    `<controller type='scsi' model='virtio-scsi'>${at('scsi/0')}</controller>`,
    "<controller type='pci' model='pcie-root'/>",
    "<controller type='pci' model='pcie-root-port'/>".repeat(ports),
    `<controller type='usb' model='qemu-xhci'>${at('usb/0')}</controller>`,
    `<controller type='virtio-serial'>${at('virtio-serial/0')}</controller>`,
    ...interfaces.map((one) => renderInterface(one, spec, layout, kernelBridges)),
    ...devices.map((address, index) => renderDevice(address, at(`hostdev/${index}`))),
    spec.hasTpm ? "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>" : '',
    `<serial type='unix'><source mode='bind' path='${console}'/></serial>`,
    "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>",
    spec.isHeadless ? '' : DISPLAY,
    "<panic model='isa'/>",
    `<memballoon model='virtio'><stats period='10'/>${at('memballoon/0')}</memballoon>`,
    `<rng model='virtio'><backend model='random'>/dev/urandom</backend>${at('rng/0')}</rng>`,
  ]

  return [renderCompute(spec, layout.machineType, virtualization), all.join('')]
}

/** The name of an interface's tap device. */
export function tapDeviceName({ macAddress }: InterfaceSpec): string {
  return `vm${macAddress.replaceAll(':', '').toLowerCase()}`
}

/** What libvirt calls a network card: another one whenever anything about it differs. */
export function interfaceAlias({
  bridge,
  macAddress,
  model,
  mtuBytes,
  port,
}: InterfaceSpec): string {
  return `ua-${digest(macAddress.toLowerCase(), bridge, port, `${mtuBytes}${model ?? ''}`)}`
}

/** The element of a network card. */
export function renderInterface(
  one: InterfaceSpec,
  { hardwareVersion = 1, vcpus }: VmSpec,
  layout: VmLayout,
  kernelBridges: ReadonlySet<string>,
): string {
  const { bridge, macAddress, model = 'Virtio', mtuBytes } = one
  const queues = hardwareVersion >= 2 && model === 'Virtio' ? Math.min(vcpus, MAX_QUEUES) : 1
  const place = kernelBridges.has(bridge)
    ? `type='bridge'><source bridge='${escapeXml(bridge)}'/>`
    : "type='ethernet'>"

  return [
    `<interface ${place}<mac address='${escapeXml(macAddress)}'/><target dev='${tapDeviceName(one)}'/>`,
    `<alias name='${interfaceAlias(one)}'/>${renderAddress(layout, interfaceKey(macAddress))}`,
    queues > 1 ? `<driver queues='${queues}'/>` : '',
    `<model type='${model.toLowerCase()}'/>${mtuBytes > 0 ? `<mtu size='${mtuBytes}'/>` : ''}</interface>`,
  ].join('')
}

function renderDevice(address: string, guestAddress: string): string {
  const [part, slot, bus, domain = '0'] = address.split(/[:.]/).reverse()
  const place = `domain='0x${domain}' bus='0x${bus}' slot='0x${slot}' function='0x${part}'`
  const source = `<source><address ${place}/></source>`
  return `<hostdev mode='subsystem' type='pci' managed='yes'>${source}${guestAddress}</hostdev>`
}

function digest(...texts: readonly string[]): string {
  return createHash('sha256').update(texts.join('\n')).digest('hex').slice(0, 16)
}
