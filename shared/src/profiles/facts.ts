/**
 * The hardware facts that a profile can constrain, by their path in the report. The published
 * schema, validation and node comparison all derive from these tables.
 */
import type { HardwareSection } from '../model/index.ts'

/** What a fact is: it decides what can be asked of it, and how it is compared and shown. */
export type FactKind = 'Number' | 'Bytes' | 'Text' | 'Boolean' | 'Words'

/** Facts about the node as a whole. */
export const NODE_FACTS: Readonly<Record<string, FactKind>> = {
  'system.vendor': 'Text',
  'system.product': 'Text',
  'system.sku': 'Text',
  'system.bios.version': 'Text',
  'system.board.name': 'Text',
  'system.bootMode': 'Text',
  'system.secureBoot': 'Boolean',
  'system.tpmVersion': 'Text',
  'system.hypervisor': 'Text',
  'cpu.architecture': 'Text',
  'cpu.sockets': 'Number',
  'cpu.cores': 'Number',
  'cpu.threads': 'Number',
  'cpu.smt': 'Text',
  'cpu.flags': 'Words',
  'memory.installedBytes': 'Bytes',
  'memory.errorCorrection': 'Text',
  'pci.iommu': 'Boolean',
  'os.distribution': 'Text',
  'os.kernelRelease': 'Text',
  'os.kvmDevice': 'Boolean',
}

/** Devices of which a node has several, with their facts; each also has `count`. */
export const DEVICE_FACTS = {
  'cpu.packages': { modelName: 'Text', microcode: 'Text', cores: 'Number' },
  'memory.dimms': {
    sizeBytes: 'Bytes',
    type: 'Text',
    ecc: 'Boolean',
    configuredMts: 'Number',
    partNumber: 'Text',
  },
  'pci.gpus': { vendor: 'Text', model: 'Text' },
} as const satisfies Readonly<Record<string, Readonly<Record<string, FactKind>>>>

/** Devices that a profile sorts into roles: what they are asked for is `disks.<role>.<fact>`. */
export const ROLE_FACTS = {
  disks: {
    model: 'Text',
    vendor: 'Text',
    firmware: 'Text',
    transport: 'Text',
    sizeBytes: 'Bytes',
    logicalBlockBytes: 'Number',
    rotational: 'Boolean',
    rpm: 'Number',
    volatileWriteCache: 'Boolean',
  },
  links: {
    driver: 'Text',
    firmware: 'Text',
    speedMbps: 'Number',
    mtu: 'Number',
    carrier: 'Boolean',
  },
} as const satisfies Readonly<Record<string, Readonly<Record<string, FactKind>>>>

/** Kinds of devices that have roles. */
export type RoleDevices = keyof typeof ROLE_FACTS

/** A device as the report has it, whatever its kind. */
export type Device = Readonly<Record<string, unknown>>

/** What a path speaks of; `field` is "count" for how many devices there are. */
export type Fact =
  | { readonly of: 'Host'; readonly kind: FactKind }
  | {
      readonly of: 'Devices'
      readonly kind: FactKind
      /** Path of their list in the report. */
      readonly list: string
      /** Absent where devices have none. */
      readonly role?: string
      readonly field: string
    }

/** The fact a path names, or undefined if there is none. */
export function findFact(path: string): Fact | undefined {
  const kind = own(NODE_FACTS, path)
  if (kind) return { of: 'Host', kind }

  const words = path.split('.')
  const field = words.at(-1)!
  const list = words.slice(0, 2).join('.')
  const device = words.length === 3 ? own(DEVICE_FACTS, list) : undefined
  const deviceKind = device && fieldKind(device, field)
  if (deviceKind) return { of: 'Devices', kind: deviceKind, list, field }

  const [devices = '', role = ''] = words
  const inRole = words.length === 3 ? own(ROLE_FACTS, devices) : undefined
  const roleKind = inRole && fieldKind(inRole, field)
  return roleKind && { of: 'Devices', kind: roleKind, list: devices, role, field }
}

/** Kind of a fact of a device; counting works for all. */
export function fieldKind(
  fields: Readonly<Record<string, FactKind>>,
  field: string,
): FactKind | undefined {
  return field === 'count' ? 'Number' : own(fields, field)
}

function own<T>(table: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined
}

/** What stands at a path of the report; undefined if it is not known. */
export function valueAtPath(sections: readonly HardwareSection[], path: string): unknown {
  const [name, ...keys] = path.split('.')
  let value: unknown = sections.find((section) => section.name === name)?.facts
  for (const key of keys) value = (value as Device | undefined)?.[key]
  return value
}

/**
 * The devices of a list; undefined if the node has not reported them. Only physical ports count as
 * links.
 */
export function reportedDevices(
  sections: readonly HardwareSection[],
  list: string,
): readonly Device[] | undefined {
  if (list === 'disks') return valueAtPath(sections, 'disks.disks') as readonly Device[] | undefined
  if (list !== 'links') return valueAtPath(sections, list) as readonly Device[] | undefined

  const links = valueAtPath(sections, 'nics.links') as readonly Device[] | undefined
  return links?.filter(({ kind }) => kind === 'PHYSICAL')
}
