/** Names the parts of an OVF descriptor that the imported VM does not get. */
import type { XmlElement } from '@rgrove/parse-xml'
import { bootsFromNetwork } from './boot-order.ts'
import type { Device } from './devices.ts'
import { attribute, field, find, settingsOf } from './xml.ts'

/** VMware settings that change what the guest can do, if they are "true". */
const FEATURES: Readonly<Record<string, string>> = {
  nestedhvenabled: 'nested virtualization',
  'vhv.enable': 'nested virtualization',
  'flags.vbsenabled': 'virtualization-based security',
  'flags.vvtdenabled': 'virtual IOMMU',
  sevenabled: 'memory encryption (SEV)',
  sevsnpenabled: 'memory encryption (SEV-SNP)',
  tdxenabled: 'memory encryption (TDX)',
}

/** For devices that have no name, by CIM resource type. */
const DEVICE_NAMES: ReadonlyMap<string, string> = new Map([
  ['14', 'floppy drive'],
  ['21', 'serial port'],
  ['22', 'parallel port'],
  ['23', 'USB controller'],
  ['35', 'sound card'],
])

const MAX_LISTED = 12

/** One warning for each kind of thing that is left out. */
export function omissionsOf(
  envelope: XmlElement,
  system: XmlElement,
  devices: readonly Device[],
): readonly string[] {
  const properties = find(envelope, 'Property').map((one) => attribute(one, 'key'))
  const macs = devices
    .filter(({ kind }) => kind === 'ethernet')
    .map(({ item }) => field(item, 'Address'))

  return [
    ...leftOut('devices', devices.filter(isUnsupported).map(deviceName)),
    ...leftOut('settings', unsupportedSettings(system, devices)),
    ...leftOut('OVF properties', properties, '; for cloud-init, pass --ssh-key or --user-data'),
    ...leftOut('MAC addresses', macs, '; to keep one, pass --network NAME=MAC'),
  ]
}

/** A warning that lists some names; none for an empty list. */
export function leftOut(what: string, names: readonly string[], advice = ''): readonly string[] {
  const unique = [...new Set(names)].filter(Boolean)
  if (unique.length === 0) return []

  const listed = unique.slice(0, MAX_LISTED).map((one) => one.replace(/\p{C}/gu, ' ').slice(0, 80))
  const more = unique.length > MAX_LISTED ? ` and ${unique.length - MAX_LISTED} more` : ''
  return [`${what} left out: ${listed.join(', ')}${more}${advice}`]
}

/** Every VMware VM has a VMCI device, which only VMware Tools use. */
function isUnsupported({ item, kind, medium }: Device): boolean {
  if (kind === 'floppy') return medium !== ''
  return kind === 'other' && field(item, 'ResourceSubType') !== 'vmware.vmci'
}

function deviceName({ item }: Device): string {
  const type = field(item, 'ResourceType')
  const name = field(item, 'ElementName') || field(item, 'Caption') || DEVICE_NAMES.get(type)
  return name || field(item, 'ResourceSubType') || `resource type ${type}`
}

function unsupportedSettings(system: XmlElement, devices: readonly Device[]): readonly string[] {
  const settings = settingsOf(system)
  const names = Object.keys(FEATURES)
    .filter((key) => settings.get(key) === 'true')
    .map((key) => FEATURES[key]!)
  if (bootsFromNetwork(system)) names.push('network boot')

  for (const { item, kind } of devices) {
    const cores = Number(field(item, 'CoresPerSocket'))
    if (cores > 1) names.push(`CPU topology (${cores} cores per socket)`)

    for (const name of ['Limit', 'Reservation']) {
      if (Number(field(item, name)) > 0) names.push(`${kind} ${name.toLowerCase()}`)
    }
  }

  return names
}
