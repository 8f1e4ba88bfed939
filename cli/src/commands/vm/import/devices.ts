/** Lists the devices of an OVF descriptor for one deployment option. */
import type { XmlElement } from '@rgrove/parse-xml'
import { attribute, field, find, refuse } from './xml.ts'

/** The CIM resource types of each kind of device. */
const RESOURCE_TYPES = {
  cpu: ['3'],
  memory: ['4'],
  ide: ['5'],
  scsi: ['6'],
  ethernet: ['10'],
  floppy: ['14'],
  cd: ['15', '16'],
  disk: ['17', '31'],
  sata: ['20'],
  video: ['24'],
} as const

const MAX_DEVICES = 500

/** An item of the hardware section. */
export interface Device {
  readonly kind: keyof typeof RESOURCE_TYPES | 'nvme' | 'tpm' | 'other'
  readonly id: string
  /** The ID of the disk or file in a drive; empty if there is none. */
  readonly medium: string
  readonly item: XmlElement
}

/** The IDs of the deployment options, with the default first. */
export function deploymentOptions(envelope: XmlElement): readonly string[] {
  const isDefault = (one: XmlElement): boolean => /^(true|1)$/.test(attribute(one, 'default'))
  return find(envelope, 'DeploymentOptionSection')
    .flatMap((section) => find(section, 'Configuration'))
    .sort((a, b) => Number(isDefault(b)) - Number(isDefault(a)))
    .map((one) => attribute(one, 'id'))
}

/** The devices of all deployment options. */
export function readDevices(system: XmlElement): readonly Device[] {
  const [hardware] = find(system, 'VirtualHardwareSection')
  if (!hardware) refuse('has no VirtualHardwareSection', 'export the VM again')

  const items = find(hardware, 'Item', 'StorageItem', 'EthernetPortItem').filter(
    (item) => !/^(min|max)$/.test(attribute(item, 'bound')),
  )
  if (items.length > MAX_DEVICES) refuse(`has more than ${MAX_DEVICES} devices`)
  return items.map((item) => ({
    kind: kindOf(item),
    id: field(item, 'InstanceID'),
    medium: field(item, 'HostResource').split('/').at(-1)!,
    item,
  }))
}

function kindOf(item: XmlElement): Device['kind'] {
  const subtype = field(item, 'ResourceSubType')
  if (subtype === 'vmware.vtpm') return 'tpm'
  if (/nvme/i.test(subtype)) return 'nvme'

  const type = field(item, 'ResourceType')
  const kinds = Object.keys(RESOURCE_TYPES) as (keyof typeof RESOURCE_TYPES)[]
  return kinds.find((kind) => RESOURCE_TYPES[kind].some((one) => one === type)) ?? 'other'
}

/** A device that names the option replaces the general one with the same ID. */
export function devicesOfOption(devices: readonly Device[], option: string): readonly Device[] {
  const optionsOf = ({ item }: Device): readonly string[] =>
    attribute(item, 'configuration').split(' ').filter(Boolean)

  const specific = devices.filter((one) => optionsOf(one).includes(option))
  return devices.filter((one) =>
    optionsOf(one).length > 0 ? specific.includes(one) : !specific.some(({ id }) => id === one.id),
  )
}
