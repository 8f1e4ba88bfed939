/** Reads the virtual hardware from an OVF 1 or 2 descriptor of VMware or VirtualBox. */
import { KeelsonError } from '@keelson/shared/errors'
import { parseXml, XmlElement } from '@rgrove/parse-xml'

/** A hard disk. */
export interface OvfDisk {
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
  readonly hasTpm: boolean
  /** By controller and address. */
  readonly disks: readonly OvfDisk[]
  /** IDs of declared disks that are not among them. */
  readonly unusedDisks: readonly string[]
  /** The network of each interface. */
  readonly networks: readonly string[]
}

/** CIM resource types. */
const TYPES = { cpu: '3', memory: '4', ethernet: '10', disk: '17', logicalDisk: '31' } as const
const MAX_ITEMS = 500

/** Raises INVALID_ARGUMENT for a descriptor that is invalid or unsupported. */
export function parseOvf(xml: string): OvfSystem {
  const envelope = parseEnvelope(xml)
  const systems = find(envelope, 'VirtualSystem')
  const [system] = systems
  if (!system || systems.length > 1)
    refuse(`describes ${systems.length} VMs`, 'export each VM as an OVA of its own')
  const items = hardwareItems(envelope, system)
  const ofType = (...types: string[]): XmlElement[] =>
    items.filter((item) => types.includes(field(item, 'ResourceType')))
  const [cpu] = ofType(TYPES.cpu)
  const [memory] = ofType(TYPES.memory)
  const controllerIds = items.map((item) => field(item, 'InstanceID'))
  const controllerOf = (item: XmlElement): number => controllerIds.indexOf(field(item, 'Parent'))
  const addressOf = (item: XmlElement): number => Number(field(item, 'AddressOnParent'))
  const [os] = find(system, 'OperatingSystemSection')
  const declared = {
    disks: find(envelope, 'Disk'),
    files: find(envelope, 'File'),
    properties: find(envelope, 'Property'),
  }
  const diskIds = ofType(TYPES.disk, TYPES.logicalDisk)
    .toSorted((a, b) => controllerOf(a) - controllerOf(b) || addressOf(a) - addressOf(b))
    .map((item) => field(item, 'HostResource').split('/').at(-1)!)
  return {
    vcpus: cpu ? quantity('CPU count', field(cpu, 'VirtualQuantity'), 1) : 0,
    memoryBytes: memory
      ? quantity(
          'memory size',
          field(memory, 'VirtualQuantity'),
          unitBytes(field(memory, 'AllocationUnits') || 'MB'),
        )
      : 0,
    firmware: firmwareOf(system),
    isWindows: /^win/i.test(attribute(os, 'osType')) || /windows/i.test(os?.text ?? ''),
    hasTpm: items.some((item) => field(item, 'ResourceSubType') === 'vmware.vtpm'),
    disks: diskIds.map((id) => diskOf(id, declared)),
    unusedDisks: declared.disks
      .map((disk) => attribute(disk, 'diskId'))
      .filter((id) => !diskIds.includes(id)),
    networks: ofType(TYPES.ethernet).map((item) => field(item, 'Connection')),
  }
}

/** The parser loads no DTD and expands no custom entity. */
function parseEnvelope(xml: string): XmlElement {
  try {
    return parseXml(xml).root!
  } catch (error) {
    return refuse(`is not valid XML: ${(error as Error).message.split('\n')[0]}`)
  }
}

/** The devices of the default deployment configuration. */
function hardwareItems(envelope: XmlElement, system: XmlElement): readonly XmlElement[] {
  const [hardware] = find(system, 'VirtualHardwareSection')
  if (!hardware) refuse('has no VirtualHardwareSection', 'export the VM as OVF 1.0 or later')
  const options = find(envelope, 'DeploymentOptionSection').flatMap((one) =>
    find(one, 'Configuration'),
  )
  const chosen = options.find((one) => /^(true|1)$/.test(attribute(one, 'default'))) ?? options[0]
  const items = find(hardware, 'Item', 'StorageItem', 'EthernetPortItem').filter(
    (item) => !/^(min|max)$/.test(attribute(item, 'bound')),
  )
  if (items.length > MAX_ITEMS) refuse(`has more than ${MAX_ITEMS} devices`)
  const isGeneral = (item: XmlElement): boolean => attribute(item, 'configuration') === ''
  const specific = items.filter(
    (item) =>
      !isGeneral(item) &&
      attribute(item, 'configuration').split(' ').includes(attribute(chosen, 'id')),
  )
  const overridden = new Set(specific.map((item) => field(item, 'InstanceID')))
  return items.filter((item) =>
    isGeneral(item) ? !overridden.has(field(item, 'InstanceID')) : specific.includes(item),
  )
}

function diskOf(
  id: string,
  {
    disks,
    files,
    properties,
  }: Readonly<Record<'disks' | 'files' | 'properties', readonly XmlElement[]>>,
): OvfDisk {
  const disk = disks.find((one) => attribute(one, 'diskId') === id)
  if (!disk) refuse(`does not declare the disk "${id}"`)
  if (attribute(disk, 'parentRef'))
    refuse(`has a parent for disk "${id}"`, 'consolidate the snapshots and export the VM again')
  const unit = unitBytes(attribute(disk, 'capacityAllocationUnits') || 'byte')
  const capacity = attribute(disk, 'capacity').replace(/^\$\{(.*)\}$/, (_, key) =>
    attribute(
      properties.find((one) => attribute(one, 'key') === key),
      'value',
    ),
  )
  const capacityBytes = quantity(`capacity of disk "${id}"`, capacity, unit)
  const fileRef = attribute(disk, 'fileRef')
  if (fileRef === '') return { capacityBytes, href: undefined }
  const file = files.find((one) => attribute(one, 'id') === fileRef)
  if (!file) refuse(`does not declare the file "${fileRef}"`)
  if (attribute(file, 'chunkSize'))
    refuse(`splits disk "${id}" into chunks`, 'export the VM again without a chunk size')
  return { capacityBytes, href: attribute(file, 'href') }
}

function firmwareOf(system: XmlElement): OvfSystem['firmware'] {
  const settings = find(system, 'Config', 'ExtraConfig').map(
    (one) => `${attribute(one, 'key')}=${attribute(one, 'value').toLowerCase()}`,
  )
  const isEfi =
    settings.includes('firmware=efi') ||
    attribute(find(system, 'Firmware')[0], 'type').startsWith('EFI')
  if (!isEfi) return 'bios'
  return settings.some((one) => /secureBoot\.?enabled=true$/i.test(one))
    ? 'uefi-secure-boot'
    : 'uefi'
}

/** Of "byte * 2^20", "MegaBytes" or "MB". */
function unitBytes(unit: string): number {
  const text = unit.replaceAll(' ', '').toLowerCase()
  const [isByte, base = '1', exponent = '1'] = /^bytes?(?:\*(\d+)(?:\^(\d+))?)?$/.exec(text) ?? []
  if (isByte) return Number(base) ** Number(exponent)
  if (!/^([kmgt]b|(kilo|mega|giga|tera)bytes?)$/.test(text))
    refuse(`has the unknown unit "${unit}"`)
  return 1024 ** ('kmgt'.indexOf(text[0]!) + 1)
}

function quantity(what: string, text: string, unit: number): number {
  const value = Number(text) * unit
  if (!Number.isSafeInteger(value) || value <= 0) refuse(`has an invalid ${what}: "${text}"`)
  return value
}

/** Exporters choose their own namespace prefixes. */
function withoutPrefix(name: string): string {
  return name.slice(name.indexOf(':') + 1)
}

/** The outermost descendants with one of the names, in document order. */
function find(parent: XmlElement, ...names: string[]): XmlElement[] {
  const found: XmlElement[] = []
  const stack = parent.children.toReversed()
  for (let node = stack.pop(); node; node = stack.pop()) {
    if (!(node instanceof XmlElement)) continue
    if (names.includes(withoutPrefix(node.name))) found.push(node)
    else for (const child of node.children.toReversed()) stack.push(child)
  }
  return found
}

function field(item: XmlElement, name: string): string {
  return find(item, name)[0]?.text.trim() ?? ''
}

function attribute(element: XmlElement | undefined, name: string): string {
  return (
    Object.entries(element?.attributes ?? {}).find(([key]) => withoutPrefix(key) === name)?.[1] ??
    ''
  )
}

function refuse(problem: string, ...details: string[]): never {
  throw new KeelsonError('INVALID_ARGUMENT', `the OVF descriptor ${problem.slice(0, 300)}`, {
    details,
  })
}
