/** Reads the virtual hardware from an OVF 0.9, 1 or 2 descriptor of VMware or VirtualBox. */
import type { XmlElement } from '@rgrove/parse-xml'
import { type Drive, drivesInBootOrder } from './boot-order.ts'
import { type Device, deploymentOptions, devicesOfOption, readDevices } from './devices.ts'
import { leftOut, omissionsOf } from './omissions.ts'
import { uuidSeenByGuest } from './vmware-uuid.ts'
import {
  attribute,
  field,
  find,
  parseEnvelope,
  quantity,
  refuse,
  settingsOf,
  unitBytes,
} from './xml.ts'

/** A hard disk or CD. */
export interface OvfDisk {
  /** Such as "scsi0:1". */
  readonly address: string
  readonly isCd: boolean
  /** 0 for a CD, which has the size of its file. */
  readonly capacityBytes: number
  /** Undefined for an empty disk. */
  readonly href: string | undefined
}

/** A VM. Numbers that the descriptor lacks are 0. */
export interface OvfSystem {
  readonly vcpus: number
  readonly memoryBytes: number
  readonly firmware: 'bios' | 'uefi' | 'uefi-secure-boot'
  readonly isWindows: boolean
  /** Windows before Vista has no AHCI driver. */
  readonly lacksAhci: boolean
  readonly smbiosUuid: string | undefined
  readonly hasTpm: boolean
  /** In boot order. */
  readonly disks: readonly OvfDisk[]
  /** The network of each interface. */
  readonly networks: readonly string[]
  /** The IDs of the deployment options, with the default first. */
  readonly options: readonly string[]
  /** Warnings about what the import leaves out. */
  readonly omissions: readonly string[]
}

/** VMware calls Windows Server 2003 "winNet". */
const WINDOWS_BEFORE_VISTA = /\bwin(dows)? ?(server )?(xp|net|2000|2003)/i

/** Elements by their IDs. */
type Declared = Readonly<Record<'disks' | 'files' | 'properties', ReadonlyMap<string, XmlElement>>>

/** Raises INVALID_ARGUMENT for a descriptor that is invalid or unsupported, or lacks `option`. */
export function parseOvf(xml: string, option?: string): OvfSystem {
  const envelope = parseEnvelope(xml)
  const systems = find(envelope, 'VirtualSystem')
  const [system] = systems
  if (!system || systems.length > 1) {
    refuse(`describes ${systems.length} VMs`, 'export each VM as an OVA of its own')
  }

  const options = deploymentOptions(envelope)
  if (option !== undefined && !options.includes(option)) {
    refuse(`has no deployment option "${option}"; it has ${options.join(', ') || 'none'}`)
  }

  const all = readDevices(system)
  const devices = devicesOfOption(all, option ?? options[0] ?? '')
  const itemsOf = (kind: Device['kind']): XmlElement[] =>
    devices.filter((one) => one.kind === kind).map(({ item }) => item)

  const [cpu] = itemsOf('cpu')
  const [memory] = itemsOf('memory')
  const [os] = find(system, 'OperatingSystemSection')
  const declared = declaredIn(envelope)
  return {
    vcpus: cpu ? quantity('CPU count', field(cpu, 'VirtualQuantity'), 1) : 0,
    memoryBytes: memory ? itemBytes('memory size', memory, 'MB') : 0,
    firmware: firmwareOf(system),
    isWindows: /^win/i.test(attribute(os, 'osType')) || /windows/i.test(os?.text ?? ''),
    lacksAhci: WINDOWS_BEFORE_VISTA.test(`${attribute(os, 'osType')} ${os?.text}`),
    smbiosUuid: smbiosUuidOf(system),
    hasTpm: itemsOf('tpm').length > 0,
    disks: drivesInBootOrder(system, devices).flatMap((drive) =>
      drive.kind === 'cd' ? (cdOf(drive, declared) ?? []) : diskOf(drive, declared),
    ),
    networks: itemsOf('ethernet').map((item) => field(item, 'Connection')),
    options,
    omissions: [...unusedMedia(system, all, declared), ...omissionsOf(envelope, system, devices)],
  }
}

function declaredIn(envelope: XmlElement): Declared {
  const byId = (name: string, id: string): ReadonlyMap<string, XmlElement> =>
    new Map(
      find(envelope, name)
        .toReversed()
        .map((one) => [attribute(one, id), one]),
    )

  return {
    disks: byId('Disk', 'diskId'),
    files: byId('File', 'id'),
    properties: byId('Property', 'key'),
  }
}

function itemBytes(what: string, item: XmlElement, defaultUnit: string): number {
  const unit = unitBytes(field(item, 'AllocationUnits') || defaultUnit)
  return quantity(what, field(item, 'VirtualQuantity'), unit)
}

function diskOf({ address, item, medium: id }: Drive, declared: Declared): OvfDisk {
  const empty = { address, isCd: false, href: undefined }
  if (id === '') {
    return { ...empty, capacityBytes: itemBytes(`capacity of disk ${address}`, item, 'byte') }
  }

  const disk = declared.disks.get(id) ?? refuse(`does not declare the disk "${id}"`)
  if (attribute(disk, 'parentRef')) {
    refuse(`has a parent for disk "${id}"`, 'consolidate the snapshots and export the VM again')
  }

  const unit = unitBytes(attribute(disk, 'capacityAllocationUnits') || 'byte')
  const capacity = attribute(disk, 'capacity').replace(/^\$\{(.*)\}$/, (_, key) =>
    attribute(declared.properties.get(key), 'value'),
  )

  const capacityBytes = quantity(`capacity of disk "${id}"`, capacity, unit)
  const fileRef = attribute(disk, 'fileRef')
  if (fileRef === '') return { ...empty, capacityBytes }

  const file = declared.files.get(fileRef) ?? refuse(`does not declare the file "${fileRef}"`)
  if (attribute(file, 'chunkSize')) {
    refuse(`splits disk "${id}" into chunks`, 'export the VM again without a chunk size')
  }

  return { ...empty, capacityBytes, href: attribute(file, 'href') }
}

/** Undefined for an empty drive. VirtualBox declares a CD image as a disk. */
function cdOf({ address, medium }: Drive, { disks, files }: Declared): OvfDisk | undefined {
  if (medium === '') return undefined

  const file = files.get(medium) ?? files.get(attribute(disks.get(medium), 'fileRef'))
  return { address, isCd: true, capacityBytes: 0, href: attribute(file, 'href') || medium }
}

/** Warnings for the disks and files that no drive of any deployment option uses. */
function unusedMedia(
  system: XmlElement,
  devices: readonly Device[],
  { disks, files }: Declared,
): readonly string[] {
  const drives = devices.filter(({ kind }) => kind === 'disk' || kind === 'cd')
  const used = new Set(drives.map(({ medium }) => medium))
  const diskFiles = new Set([...disks.values()].map((disk) => attribute(disk, 'fileRef')))
  const unused = [...files.keys()].filter((id) => !used.has(id) && !diskFiles.has(id))
  const unattached = [...disks.keys()].filter(
    (id) => !used.has(id) && attribute(disks.get(id), 'fileRef') !== '',
  )

  const hrefOf = (id: string): string => attribute(files.get(id), 'href')
  const setting = settingsOf(system).get('nvram')
  const isNvram = (id: string): boolean =>
    /\.nvram$/i.test(hrefOf(id)) || setting === `ovf:/file/${id.toLowerCase()}`

  return [
    ...leftOut('unattached disks', unattached),
    ...leftOut(
      'NVRAM',
      unused.filter(isNvram).map(hrefOf),
      '; the VM starts with default firmware settings and UEFI variables',
    ),
    ...leftOut('files', unused.filter((id) => !isNvram(id)).map(hrefOf)),
  ]
}

function firmwareOf(system: XmlElement): OvfSystem['firmware'] {
  const settings = settingsOf(system)
  const isEfi =
    settings.get('firmware') === 'efi' ||
    attribute(find(system, 'Firmware')[0], 'type').startsWith('EFI')
  if (!isEfi) return 'bios'

  const isSecure = [...settings].some(
    ([key, value]) => /secureboot\.?enabled$/.test(key) && value === 'true',
  )

  return isSecure ? 'uefi-secure-boot' : 'uefi'
}

/** VMware exports it only on request. */
function smbiosUuidOf(system: XmlElement): string | undefined {
  return uuidSeenByGuest(settingsOf(system).get('uuid') ?? '')
}
