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
  /** Directory with a device link for each volume, named after the volume. */
  readonly deviceDirectory: string
  /** Directory of the serial console sockets, named "<uid>.console". */
  readonly consoleDirectory: string
  /** Hardware virtualization or CPU emulation. */
  readonly virtualization: 'kvm' | 'qemu'
  /** The Q35 machine types of the node's QEMU, with the default first. */
  readonly machineTypes: readonly string[]
  /** The names of Linux bridges. Any other bridge belongs to Open vSwitch. */
  readonly kernelBridges: ReadonlySet<string>
}

/** Keelson's metadata in a domain. */
export interface DomainMetadata {
  /** A hash of the whole libvirt definition. */
  readonly definition: string
  /** A hash of the settings that take effect only at the next start. */
  readonly compute: string
  readonly stopSeconds: number
  /** The VM has no firmware volume, so the node keeps its UEFI variables while it is stopped. */
  readonly keepsNvram?: true
}

/** A VM's disk. */
export interface DomainDisk {
  /** The path of the block device; empty for the cloud-init seed, which is a file. */
  readonly device: string
  /** libvirt's target name, such as "vda". */
  readonly target: string
}

/** PCIe root ports for disks and built-in devices. Ports cannot be added to a running VM. */
const BASE_PCIE_PORTS = 20
/** Each queue pair of an interface takes a thread on the node and two interrupts in the guest. */
const MAX_QUEUES = 8
/** Keeps hotpluggable settings out of the `compute` hash. They are compared with the live VM. */
const HOTPLUG_PLACEHOLDERS = { vcpus: 1, memoryBytes: 0, interfaces: [] } as const
const NO_LAYOUT: VmLayout = { machineType: '', pciBuses: {}, diskTargets: {} }
/** The seed has its own SCSI target, because Linux stops scanning a target at an empty LUN. */
const SEED_ADDRESS = "<address type='drive' controller='0' bus='0' target='1' unit='0'/>"
/** libvirt chooses the socket, in a directory that QEMU may write to. No TCP port is opened. */
const DISPLAY = [
  "<graphics type='vnc'><listen type='socket'/></graphics>",
  "<video><model type='vga'/></video><input type='tablet' bus='usb'/>",
].join('')

/**
 * Renders a VM's libvirt domain XML, and the metadata embedded in it. The metadata has two hashes:
 * `definition` covers all settings and shows when to redefine the domain, and `compute` covers only
 * those that need a VM restart.
 */
export function renderDomain(
  uid: string,
  spec: VmSpec,
  layout: VmLayout,
  node: DomainNodeSettings,
): { readonly xml: string; readonly metadata: DomainMetadata } {
  const { stopSeconds } = spec
  const [computeXml, devicesXml] = renderBody(uid, spec, layout, node)
  const diskElements = spec.disks.flatMap((disk, index) => [
    renderDisk(disk, layout, node, renderBootOrder(spec, index)),
    ...(disk.seed ? [renderSeed(disk.seed, node)] : []),
  ])

  const title = `<title>${escapeXml(spec.name)}</title>`

  // Render again with placeholders for hotpluggable settings, to keep those out of the hash.
  const restartOnlyXml = renderBody(uid, { ...spec, ...HOTPLUG_PLACEHOLDERS }, NO_LAYOUT, node)
  const restartOnlyHash = digest(node.virtualization, ...restartOnlyXml)

  // Without a firmware volume, the node must keep a stopped VM's UEFI variables (NVRAM).
  const keepNvramAttribute = spec.firmware && !spec.firmwareVolume ? " nvram='keep'" : ''
  const definitionHash = digest(
    restartOnlyHash,
    title,
    String(stopSeconds),
    keepNvramAttribute,
    computeXml,
    devicesXml,
    ...diskElements,
  )

  const metadata: DomainMetadata = {
    definition: definitionHash,
    compute: restartOnlyHash,
    stopSeconds,
    ...(keepNvramAttribute && { keepsNvram: true }),
  }

  const xml = [
    `<domain type='${node.virtualization}'>`,
    `<name>${escapeXml(uid)}</name><uuid>${escapeXml(uid)}</uuid>${title}`,
    `<metadata><keelson:machine xmlns:keelson='urn:keelson:machine' definition='${metadata.definition}'`,
    ` compute='${metadata.compute}' stop-seconds='${stopSeconds}'${keepNvramAttribute}/></metadata>`,
    computeXml,
    '<on_poweroff>destroy</on_poweroff><on_reboot>restart</on_reboot><on_crash>destroy</on_crash>',
    '<devices>',
    ...diskElements,
    devicesXml,
    '</devices></domain>',
  ]

  return { xml: `${xml.join('\n')}\n`, metadata }
}

function renderBootOrder({ bootsFirstDiskOnly }: VmSpec, index: number): string {
  return bootsFirstDiskOnly && index > 0 ? '' : `<boot order='${index + 1}'/>`
}

/**
 * Renders the <disk> element for a volume's block device, at the address that `layout` assigns.
 * `boot` is the disk's <boot> element, if any.
 */
export function renderDisk(
  { bus, isReadOnly, limits, name, sectorSizeBytes, volume }: DiskSpec,
  layout: VmLayout,
  { deviceDirectory }: DomainNodeSettings,
  boot = '',
): string {
  // SATA has no read-only disks, so a read-only volume becomes a CD-ROM.
  const device = bus === 'Sata' && isReadOnly ? 'cdrom' : 'disk'
  const discard = isReadOnly ? '' : " discard='unmap' detect_zeroes='unmap'"
  const target = layout.diskTargets[diskKey(volume)]!
  const ioThread = bus === 'Virtio' ? " iothread='1'" : ''

  // The guest sees the disk's name as its serial number, unless the name has special characters.
  const serial = /^[\w .+-]+$/.test(name) ? `<serial>${escapeXml(name)}</serial>` : ''

  return [
    `<disk type='block' device='${device}'>`,
    `<driver name='qemu' type='raw' cache='none' io='native' error_policy='stop'${discard}${ioThread}/>`,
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

/**
 * Renders the address of a SCSI disk on the virtio-scsi controller: "sda" is unit 0, "sdb" unit 1,
 * and so on. Without an address, libvirt would put "sdh" and later on an emulated LSI controller.
 */
function renderScsiAddress(target: string): string {
  // Read the letters after "sd" as a base-26 number: "a" (character code 97) is 1, "aa" is 27.
  const position = [...target.slice(2)].reduce(
    (sum, letter) => sum * 26 + letter.charCodeAt(0) - 96,
    0,
  )

  return `<address type='drive' controller='0' bus='0' target='0' unit='${position - 1}'/>`
}

/**
 * Renders the disk with the cloud-init seed. It is a CD-ROM, so a VM that migrates to a node
 * without the seed file continues with an empty drive.
 */
function renderSeed({ name }: Seed, { deviceDirectory }: DomainNodeSettings): string {
  const file = escapeXml(seedPath(deviceDirectory, name))
  return [
    `<disk type='file' device='cdrom'><driver name='qemu' type='raw'/>`,
    `<source file='${file}' startupPolicy='requisite'/>`,
    `<target dev='${SEED_TARGET}' bus='scsi'/><readonly/>${SEED_ADDRESS}</disk>`,
  ].join('')
}

/** Renders a device's PCI address from the VM's layout; empty if it is not on a PCIe root port. */
function renderAddress({ pciBuses }: VmLayout, key: string): string {
  const bus = pciBuses[key]
  return bus === undefined ? '' : `<address type='pci' bus='${bus}' slot='0' function='0'/>`
}

/** Returns the XML that precedes <devices>, and the XML of all devices except disks. */
function renderBody(
  uid: string,
  spec: VmSpec,
  layout: VmLayout,
  { consoleDirectory, kernelBridges, virtualization }: DomainNodeSettings,
): readonly [string, string] {
  const { devices: passthroughDevices, interfaces } = spec
  const addressOf = (key: string): string => renderAddress(layout, key)

  // Each PCIe root port provides one bus, so the ports must cover the highest bus in the layout.
  const rootPortCount = Math.max(
    BASE_PCIE_PORTS + interfaces.length + passthroughDevices.length,
    ...Object.values(layout.pciBuses),
  )

  const consolePath = escapeXml(join(consoleDirectory, `${uid}.console`))
  const elements = [
    `<controller type='scsi' model='virtio-scsi'>${addressOf('scsi/0')}</controller>`,
    "<controller type='pci' model='pcie-root'/>",
    "<controller type='pci' model='pcie-root-port'/>".repeat(rootPortCount),
    `<controller type='usb' model='qemu-xhci'>${addressOf('usb/0')}</controller>`,
    `<controller type='virtio-serial'>${addressOf('virtio-serial/0')}</controller>`,
    ...interfaces.map((nic) => renderInterface(nic, spec, layout, kernelBridges)),
    ...passthroughDevices.map((address, index) =>
      renderPciPassthrough(address, addressOf(`hostdev/${index}`)),
    ),
    spec.hasTpm ? "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>" : '',
    `<serial type='unix'><source mode='bind' path='${consolePath}'/></serial>`,
    "<channel type='unix'><target type='virtio' name='org.qemu.guest_agent.0'/></channel>",
    spec.isHeadless ? '' : DISPLAY,
    "<panic model='isa'/>",
    `<memballoon model='virtio'><stats period='10'/>${addressOf('memballoon/0')}</memballoon>`,
    `<rng model='virtio'><backend model='random'>/dev/urandom</backend>${addressOf('rng/0')}</rng>`,
  ]

  return [renderCompute(spec, layout.machineType, virtualization), elements.join('')]
}

/** The name of an interface's tap device. */
export function tapDeviceName({ macAddress }: InterfaceSpec): string {
  return `vm${macAddress.replaceAll(':', '').toLowerCase()}`
}

/** A NIC's alias in libvirt. It hashes the NIC's settings, so a changed NIC counts as a new NIC. */
export function interfaceAlias({
  bridge,
  macAddress,
  model,
  mtuBytes,
  port,
}: InterfaceSpec): string {
  return `ua-${digest(macAddress.toLowerCase(), bridge, port, `${mtuBytes}${model ?? ''}`)}`
}

/** The XML of a network interface. */
export function renderInterface(
  nic: InterfaceSpec,
  { hardwareVersion = 1, vcpus }: VmSpec,
  layout: VmLayout,
  kernelBridges: ReadonlySet<string>,
): string {
  const { bridge, macAddress, model = 'Virtio', mtuBytes } = nic

  // From virtual hardware version 2, a virtio NIC has one queue per vCPU, up to a limit.
  const queues = hardwareVersion >= 2 && model === 'Virtio' ? Math.min(vcpus, MAX_QUEUES) : 1

  // libvirt attaches the tap device to a Linux bridge itself. On Open vSwitch, the agent does that.
  const isOnLinuxBridge = kernelBridges.has(bridge)
  const type = isOnLinuxBridge ? 'bridge' : 'ethernet'
  const source = isOnLinuxBridge ? `<source bridge='${escapeXml(bridge)}'/>` : ''

  return [
    `<interface type='${type}'>${source}<mac address='${escapeXml(macAddress)}'/><target dev='${tapDeviceName(nic)}'/>`,
    `<alias name='${interfaceAlias(nic)}'/>${renderAddress(layout, interfaceKey(macAddress))}`,
    queues > 1 ? `<driver queues='${queues}'/>` : '',
    `<model type='${model.toLowerCase()}'/>${mtuBytes > 0 ? `<mtu size='${mtuBytes}'/>` : ''}</interface>`,
  ].join('')
}

/**
 * Renders the <hostdev> that passes through the host PCI device at `address`, such as
 * "0000:3b:00.1". `guestAddress` is the XML of its address in the guest.
 */
function renderPciPassthrough(address: string, guestAddress: string): string {
  const [pciFunction, slot, bus, domain = '0'] = address.split(/[:.]/).reverse()
  const hostAddress = `domain='0x${domain}' bus='0x${bus}' slot='0x${slot}' function='0x${pciFunction}'`
  const source = `<source><address ${hostAddress}/></source>`
  return `<hostdev mode='subsystem' type='pci' managed='yes'>${source}${guestAddress}</hostdev>`
}

function digest(...texts: readonly string[]): string {
  return createHash('sha256').update(texts.join('\n')).digest('hex').slice(0, 16)
}
