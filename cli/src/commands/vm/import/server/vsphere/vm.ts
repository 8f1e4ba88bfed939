/** Turns the configuration of a vSphere VM into a source VM. Pure. */
import type { XmlElement } from '@rgrove/parse-xml'
import { uuidSeenByGuest } from '../../vmware-uuid.ts'
import type { OtherBootDevice, SourceDisk, SourceInterface, SourceVm } from '../source.ts'
import { all, textAt, typeOf } from './elements.ts'

/** A port group. */
export interface PortGroup {
  readonly name: string
  readonly vlan: number | undefined
}

/** What vSphere says about a VM. */
export interface VmFacts {
  readonly config: XmlElement
  /** From VMware Tools, while the VM runs. */
  readonly guestNics: readonly XmlElement[]
  readonly hasSnapshots: boolean
  /** Standard port groups by their name, and distributed ones by their key. */
  readonly portGroups: ReadonlyMap<string, PortGroup>
}

/** The first hardware version whose SMBIOS makes Linux reverse three groups of the UUID. */
const REVERSING_VERSION = 13

const LINUX =
  /linux|rhel|redhat|centos|debian|ubuntu|sles|suse|fedora|oracle|coreos|photon|asianux|alma|rocky/i

/** Devices that the new VM lacks, by their type. */
const LOST_DEVICES: Readonly<Record<string, string>> = {
  VirtualPCIPassthrough: 'a passed-through PCI device',
  VirtualSCSIPassthrough: 'a passed-through SCSI device',
  VirtualUSB: 'a USB device',
  VirtualSerialPort: 'a serial port',
  VirtualNVDIMM: 'persistent memory',
}

/** The devices of a VM. */
export const devicesOf = (config: XmlElement | undefined): XmlElement[] =>
  all(config, 'hardware.device')

/** The controller of a disk. */
export function controllerOf(config: XmlElement, disk: XmlElement): XmlElement | undefined {
  return devicesOf(config).find((one) => textAt(one, 'key') === textAt(disk, 'controllerKey'))
}

export function readVsphereVm(facts: VmFacts): SourceVm {
  const { config, hasSnapshots } = facts
  const guest = textAt(config, 'guestId')
  const isWindows = guest.startsWith('win')
  const isLinux = LINUX.test(guest)
  const devices = devicesOf(config)
  const bootOrder = all(config, 'bootOptions.bootOrder')

  const disks = devices
    .filter((device) => typeOf(device) === 'VirtualDisk')
    .sort((a, b) => Number(textAt(a, 'key')) - Number(textAt(b, 'key')))
    .map((disk, index) => readDisk(config, disk, bootOrderOf(bootOrder, disk, index)))

  const interfaces = devices
    .filter((device) => textAt(device, 'macAddress') !== '')
    .map((nic, index) => readInterface(facts, nic, `ethernet${index}`, isLinux))

  const isSecure = textAt(config, 'bootOptions.efiSecureBootEnabled') === 'true'
  const uefi = isSecure ? 'uefi-secure-boot' : 'uefi'

  return {
    uuid: uuidOf(config, isWindows),
    notes: textAt(config, 'annotation'),
    vcpus: Number(textAt(config, 'hardware.numCPU')),
    memoryBytes: Number(textAt(config, 'hardware.memoryMB')) * 2 ** 20,
    firmware: textAt(config, 'firmware') === 'efi' ? uefi : 'bios',
    uefiVariables: undefined,
    hasTpm: devices.some((device) => typeOf(device) === 'VirtualTPM'),
    tpmState: undefined,
    isWindows,
    lacksAhci: /^win(XP|Net|2000|NT|9[58]|Me|31)/.test(guest),
    isLinux,
    hasLocalClock: isWindows,
    isQ35: true,
    startsAtBoot: false,
    disks,
    interfaces,
    otherBootDevices: bootOrder.flatMap(networkBoot),
    bootRisks: [],
    omissions: [
      "VMware's devices; replace VMware Tools with the QEMU guest agent",
      ...(hasSnapshots ? ['snapshots; only the current state is copied'] : []),
      ...devices.flatMap(lostDevice),
    ],
    problems: [],
  }
}

function uuidOf(config: XmlElement, isWindows: boolean): string {
  const uuid = textAt(config, 'uuid')
  const version = Number(textAt(config, 'version').replace('vmx-', ''))
  return isWindows || version >= REVERSING_VERSION ? (uuidSeenByGuest(uuid) ?? '') : uuid
}

/** Without a boot order that names a disk, the firmware tries the disks in their order. */
function bootOrderOf(order: readonly XmlElement[], disk: XmlElement, index: number): number {
  const position = order.findIndex((one) => textAt(one, 'deviceKey') === textAt(disk, 'key'))
  if (position >= 0) return position
  return order.some((one) => typeOf(one).endsWith('DiskDevice')) ? Infinity : order.length + index
}

function networkBoot(entry: XmlElement, bootOrder: number): OtherBootDevice[] {
  const isNetwork = typeOf(entry).endsWith('EthernetDevice')
  return isNetwork ? [{ description: 'the network', bootOrder, isNetwork }] : []
}

function lostDevice(device: XmlElement): string[] {
  const [backing] = all(device, 'backing')
  if (typeOf(backing) === 'VirtualCdromIsoBackingInfo') {
    return [`the CD image ${textAt(backing, 'fileName')}`]
  }

  const description = LOST_DEVICES[typeOf(device)]
  return description ? [`${description}: ${textAt(device, 'deviceInfo.label')}`] : []
}

function readDisk(config: XmlElement, disk: XmlElement, bootOrder: number): SourceDisk {
  const controller = controllerOf(config, disk)
  const model = typeOf(controller).replace(/^Virtual|Controller$/g, '')
  const bus = { IDE: 'ide', AHCI: 'sata', NVME: 'nvme' }[model] ?? 'scsi'

  return {
    name: `${bus}${textAt(controller, 'busNumber')}-${textAt(disk, 'unitNumber')}`,
    // Linux gets virtio-scsi for either, and other guests get SATA.
    bus: bus === 'nvme' ? 'scsi' : bus,
    controller: bus === 'scsi' || bus === 'nvme' ? model : undefined,
    sectorSizeBytes: textAt(disk, 'virtualDiskFormat') === 'native_4k' ? 4096 : 512,
    isCd: false,
    isReadOnly: false,
    bootOrder,
    image: { name: textAt(disk, 'key'), format: 'vmdk' },
    problem: whyUnreadable(all(disk, 'backing')[0], controller),
  }
}

function whyUnreadable(
  backing: XmlElement | undefined,
  controller: XmlElement | undefined,
): string | undefined {
  if (/RawDisk|LocalPMem/.test(typeOf(backing))) {
    return 'it is a raw device mapping; convert it to a virtual disk with Storage vMotion'
  }

  if (all(backing, 'keyId').length > 0) {
    return 'it is encrypted; decrypt it by giving it a storage policy without encryption'
  }

  const isOnSharedBus = !['', 'noSharing'].includes(textAt(controller, 'sharedBus'))
  if (isOnSharedBus || textAt(backing, 'sharing') === 'sharingMultiWriter') {
    return 'other VMs can write to it; detach it from them, and turn its sharing off'
  }

  return undefined
}

function readInterface(
  { guestNics, portGroups }: VmFacts,
  nic: XmlElement,
  name: string,
  isLinux: boolean,
): SourceInterface {
  const key = ['deviceName', 'port.portgroupKey', 'opaqueNetworkId']
    .map((path) => textAt(nic, `backing.${path}`))
    .find(Boolean)

  const group = portGroups.get(key ?? '')
  const inGuest = guestNics.find((one) => textAt(one, 'deviceConfigId') === textAt(nic, 'key'))

  return {
    name,
    bridge: group?.name ?? key ?? '',
    isPortGroup: true,
    vlan: group?.vlan,
    macAddress: textAt(nic, 'macAddress').toLowerCase(),
    model: typeOf(nic)
      .replace(/^Virtual/, '')
      .toLowerCase(),
    prefersVirtio: isLinux,
    isConnected: textAt(nic, 'connectable.startConnected') !== 'false',
    ipAddresses: staticAddresses(inGuest),
  }
}

/** The tools of Linux name no origin. An address from DHCP does no harm as a static one. */
function staticAddresses(nic: XmlElement | undefined): string[] {
  return all(nic, 'ipConfig.ipAddress')
    .filter((address) => ['', 'manual'].includes(textAt(address, 'origin')))
    .map((address) => textAt(address, 'ipAddress'))
}
