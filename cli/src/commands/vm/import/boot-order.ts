/** Sorts the hard disks and CD drives of an OVF descriptor into boot order. */
import type { XmlElement } from '@rgrove/parse-xml'
import type { Device } from './devices.ts'
import { attribute, field, find, settingsOf } from './xml.ts'

/** A hard disk or CD drive. */
export interface Drive extends Device {
  /** In VMware's notation, such as "scsi0:1". */
  readonly address: string
}

/** A declared boot device. Without an ID, it stands for all devices of its kind. */
interface BootEntry {
  readonly kind: Device['kind'] | undefined
  readonly id: string
}

/** Declared boot devices come first. The other hard disks follow by address, and then the CDs. */
export function drivesInBootOrder(system: XmlElement, devices: readonly Device[]): Drive[] {
  const entries = bootEntries(system)
  const hddOrder = listSetting(system, 'bios.hddorder')
  const drives = devices.filter(({ kind }) => kind === 'disk' || kind === 'cd')
  const controllers = drives
    .map(({ item }) => field(item, 'Parent'))
    .map((parent) => devices.find(({ id }) => id !== '' && id === parent))

  const ranked = drives.map((drive, index) => {
    const controller = controllers[index]
    const bus = numberIn(controller, 'Address') || numberIn(controller, 'BusNumber')
    const unit = numberIn(drive, 'AddressOnParent')
    const address = `${controller?.kind ?? 'bus'}${bus}:${unit}`
    const keys = [
      rank(entries, ({ id, kind }) => (id === '' ? kind === drive.kind : id === drive.id)),
      rank(hddOrder, (one) => one === address),
      Number(drive.kind === 'cd'),
      // Addresses compare only within a controller type, so the type of the first disk leads.
      rank(drives, ({ kind }, at) => kind === 'disk' && controllers[at]?.kind === controller?.kind),
      bus,
      rank(devices, (one) => one === controller),
      unit,
    ]

    return { drive: { ...drive, address }, keys }
  })

  return ranked
    .sort((a, b) => a.keys.map((key, index) => key - b.keys[index]!).find(Boolean) ?? 0)
    .map(({ drive }) => drive)
}

/** Whether the first boot device is a network adapter. */
export function bootsFromNetwork(system: XmlElement): boolean {
  return bootEntries(system)[0]?.kind === 'ethernet'
}

/** From vSphere's sections, VMware's setting, or VirtualBox's machine description. */
function bootEntries(system: XmlElement): readonly BootEntry[] {
  const sections = find(system, 'BootOrderSection').map((one) => ({
    kind: bootKind(attribute(one, 'type')),
    id: attribute(one, 'instanceId'),
  }))

  const virtualBox = find(system, 'Order')
    .sort((a, b) => Number(attribute(a, 'position')) - Number(attribute(b, 'position')))
    .map((one) => attribute(one, 'device'))

  const words = [...listSetting(system, 'bios.bootorder'), ...virtualBox]
  return [...sections, ...words.map((word) => ({ kind: bootKind(word), id: '' }))]
}

function bootKind(word: string): BootEntry['kind'] {
  if (/^(disk|hdd|harddisk)$/i.test(word)) return 'disk'
  if (/^(cdrom|dvd)$/i.test(word)) return 'cd'
  return /^(net|ethernet)/i.test(word) ? 'ethernet' : undefined
}

function listSetting(system: XmlElement, key: string): readonly string[] {
  const value = settingsOf(system).get(key) ?? ''
  return value.split(/[\s,]+/).filter(Boolean)
}

function numberIn(device: Device | undefined, name: string): number {
  return Number(field(device?.item, name)) || 0
}

/** The index of the first match, or the length of the list. */
function rank<T>(list: readonly T[], matches: (one: T, index: number) => boolean): number {
  const index = list.findIndex(matches)
  return index < 0 ? list.length : index
}
