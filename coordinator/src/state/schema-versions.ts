/**
 * Serializes records and converts them between schema versions. Each stored text names its version.
 * Every change is reversible, because coordinators of two releases may lead alternately. The
 * version that a cluster writes is in `cluster/info`, the first record to use it.
 */
import { KeelsonError, NEWER_RECORDS } from '@keelson/shared/errors'
import type {
  Bridge,
  Image,
  NetworkSpec,
  Operation,
  RouterSpec,
  Snapshot,
  TenantSpec,
  UserToken,
  VirtualMachine,
  VirtualMachineSpec,
  Volume,
  VolumeSpec,
} from '@keelson/shared/model'
import {
  type ClusterInfo,
  type RecordKind,
  type RecordTypes,
  recordKey,
  type StoredSchemaVersions,
  type Write,
} from './records.ts'
import {
  NEW_IN_SCHEMA_17,
  NEW_IN_SCHEMA_18,
  NEW_IN_SCHEMA_19,
  NEW_IN_SCHEMA_20,
  NEW_IN_SCHEMA_21,
  NEW_IN_SCHEMA_22,
  NEW_IN_SCHEMA_23,
  NEW_IN_SCHEMA_24,
  NEW_IN_SCHEMA_25,
  NEW_IN_SCHEMA_26,
  type NewFeatures,
} from './schema-features.ts'
import { createSectionParser } from './shared-facts.ts'

/** The difference between a schema version and the previous one. */
export type SchemaChange = KindsChanged | KindsAdded

/** Kinds whose records are written otherwise. */
export interface KindsChanged {
  /** The others stay as they are. */
  readonly kinds: readonly RecordKind[]
  upgrade(value: unknown, kind: RecordKind): unknown
  /**
   * Converts back for coordinators that lack the new schema version. Raises FAILED_PRECONDITION for
   * values that the old version cannot express: that command is rejected until all support the new
   * one.
   */
  downgrade(value: unknown, kind: RecordKind): unknown
}

/** Kinds that older versions do not know: none of them is written before all coordinators do. */
export interface KindsAdded {
  /** Each comes after "cluster" in the order of names, so that every version meets that first. */
  readonly adds: readonly RecordKind[]
}

/** Reads and writes the schema versions that a release supports. */
export interface RecordSchemas {
  /** Number of the newest; the first is 1. */
  readonly newest: number
  /**
   * Encodes a record in the newest or an older schema version. Raises FAILED_PRECONDITION for
   * values that the version cannot express.
   */
  encode(write: Pick<Write, 'kind'> & { readonly value: unknown }, form: number): string
  /**
   * Decodes a record into the current schema version. Raises DATA_LOSS if it is unreadable, and
   * FAILED_PRECONDITION, reason `newer-records`, if its schema version is unknown.
   */
  decode<K extends RecordKind>(kind: K, id: string, text: string): RecordTypes[K]
  /** Whether a schema version has records of that kind. */
  has(kind: RecordKind, form: number): boolean
  /** Kinds that differ between two schema versions. */
  changedKinds(from: number, to: number): readonly RecordKind[]
}

/** The schema versions of a cluster's stored records. */
export function storedSchemaVersions(info: ClusterInfo | undefined): StoredSchemaVersions {
  return info?.forms ?? { written: 1, oldest: 1 }
}

/** Builds the schema versions from a list of changes, oldest first. */
export function createRecordSchemas(changes: readonly SchemaChange[]): RecordSchemas {
  const newest = changes.length + 1
  const between = (from: number, to: number) =>
    changes.slice(from - 1, to - 1).filter((change) => 'kinds' in change)

  const concerning = (kind: RecordKind, from: number, to: number) =>
    from === to ? [] : between(from, to).filter(({ kinds }) => kinds.includes(kind))

  const bornIn = new Map(
    changes.flatMap((change, index) =>
      'adds' in change ? change.adds.map((kind) => [kind, index + 2] as const) : [],
    ),
  )

  const has = (kind: RecordKind, form: number) => form >= (bornIn.get(kind) ?? 1)
  const parseSection = createSectionParser()
  return {
    newest,
    has,
    encode({ kind, value }, form) {
      if (!has(kind, form)) throw notYet(kind)

      const old = concerning(kind, form, newest).reduceRight<unknown>(
        (newer, { downgrade }) => downgrade(newer, kind),
        value,
      )

      return `{"v":${form},"r":${JSON.stringify(old)}}`
    },
    decode<K extends RecordKind>(kind: K, id: string, text: string) {
      const key = recordKey(kind, id)
      const { r, v } = parse(key, () =>
        kind === 'inventory' ? parseSection(id, text) : JSON.parse(text),
      )
      if (typeof v !== 'number' || typeof r !== 'object') {
        throw new KeelsonError('DATA_LOSS', `record ${key} lacks a schema version or content`)
      }

      if (v > newest) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `record ${key} has schema version ${v}, but this release reads up to ${newest}`,
          NEWER_RECORDS,
        )
      }

      return concerning(kind, v, newest).reduce<unknown>(
        (older, { upgrade }) => upgrade(older, kind),
        r,
      ) as RecordTypes[K]
    },
    changedKinds: (from, to) => [...new Set(between(from, to).flatMap(({ kinds }) => kinds))],
  }
}

/** The kinds of the first schema version, in load order: referenced kinds come first. */
const FIRST_KINDS: readonly RecordKind[] = [
  'cluster',
  'authority',
  'node',
  'generation',
  'machine',
  'inventory',
  'hardwareHistory',
  'hardwareProfile',
  'diskTask',
  'class',
  'pool',
  'volume',
  'snapshot',
  'virtualMachine',
  'policy',
  'rebalance',
  'settings',
  'operation',
  'event',
  'joinToken',
  'userToken',
]

/** Optional spec fields of networks, routers, tenants and VMs. */
interface Networked {
  readonly spec: Partial<
    Pick<NetworkSpec, 'domain' | 'metadata'> &
      Pick<RouterSpec, 'peers'> &
      Pick<TenantSpec, 'quota'> &
      Pick<VirtualMachineSpec, 'interfaces'>
  >
}

/** Optional spec fields of VMs and volumes. */
interface Imaged {
  readonly spec: Partial<
    Pick<VirtualMachineSpec, 'cloudInit' | 'compute'> & Pick<VolumeSpec, 'image'>
  >
}

/** No record changes. An older coordinator would send an ID such as "shop/data" to the nodes. */
const SCOPED_NAMES: SchemaChange = { adds: [] }

/** A change that leaves existing records as they are. */
function additive(features: NewFeatures, adds: readonly RecordKind[]): KindsChanged & KindsAdded {
  return {
    adds,
    kinds: Object.keys(features) as RecordKind[],
    upgrade: (value) => value,
    downgrade(value, kind) {
      const feature = features[kind]?.(value as never)
      if (feature) throw notYet(feature)
      return value
    },
  }
}

const SCHEMA_17 = additive(NEW_IN_SCHEMA_17, [
  'volumeExport',
  'vmSnapshot',
  'dataBackupTarget',
  'dataBackupSecret',
  'dataBackup',
  'dataBackupJob',
  'dataBackupRestore',
  'schedule',
])

const SCHEMA_18 = additive(NEW_IN_SCHEMA_18, [
  'wireguard',
  'oidcProvider',
  'securityAudit',
  'securityAuditExpiry',
])

const SCHEMA_19 = additive(NEW_IN_SCHEMA_19, [])

const SCHEMA_20 = additive(NEW_IN_SCHEMA_20, ['deletedTenant', 'sshKey'])

const SCHEMA_21 = additive(NEW_IN_SCHEMA_21, [
  'floatingIp',
  'formerName',
  'idempotencyKey',
  'rebalanceHistory',
  'notificationQueue',
  'notificationSecret',
  'notificationTarget',
  'trafficCounters',
])

const SCHEMA_22 = additive(NEW_IN_SCHEMA_22, [])

const SCHEMA_23 = additive(NEW_IN_SCHEMA_23, [])

const SCHEMA_24 = additive(NEW_IN_SCHEMA_24, [])

const SCHEMA_25 = additive(NEW_IN_SCHEMA_25, ['networkSecret'])

const SCHEMA_26 = additive(NEW_IN_SCHEMA_26, [])

/** The later schema versions. Add each schema change or new kind here, and never remove one. */
const CHANGES: readonly SchemaChange[] = [
  { adds: ['ovsBridge'] },
  {
    kinds: ['userToken'],
    upgrade: (value) => value,
    downgrade(value) {
      const { role } = value as UserToken
      if (role === 'kubernetes') throw notYet(`token of the role ${role}`)
      return value
    },
  },
  {
    kinds: ['userToken'],
    upgrade: (value) => value,
    // Who does not know the limit would let the token do everything.
    downgrade(value) {
      const { tenant } = value as UserToken
      if (tenant !== undefined) throw notYet(`token of tenant "${tenant}"`)
      return value
    },
  },
  {
    kinds: ['operation'],
    upgrade: (value) => value,
    downgrade(value) {
      const { kind } = value as Operation
      if (kind === 'VirtualMachineMove') throw notYet(`operation of the kind ${kind}`)
      return value
    },
  },
  { adds: ['tenant', 'tenantUsage'] },
  { adds: ['network', 'hostItem', 'router', 'securityGroup'] },
  {
    kinds: ['ovsBridge'],
    upgrade: (value) => value,
    // A coordinator that does not know these settings would make the node remove them.
    downgrade(value) {
      const { accessVlans, bonds, mtuBytes, trial } = (value as Bridge).spec
      if (accessVlans ?? bonds ?? mtuBytes ?? trial) {
        throw notYet('bridge with bonds, VLANs, an MTU or trial mode')
      }

      return value
    },
  },
  { adds: ['loadBalancer'] },
  {
    kinds: ['network', 'router', 'tenant', 'virtualMachine'],
    upgrade: (value) => value,
    // Who does not know them would take them away, and promise links twice.
    downgrade(value) {
      const { domain, interfaces, metadata, peers, quota } = (value as Networked).spec
      if (quota?.outsideAddresses !== undefined) throw notYet('quota for external addresses')
      if (domain ?? metadata) throw notYet('network with DNS or the metadata service')
      if (peers !== undefined) throw notYet('router with peers')

      if (interfaces?.some((one) => one.reservedBitsPerSecond !== undefined)) {
        throw notYet('VM with a bandwidth reservation')
      }

      return value
    },
  },
  { adds: ['image'] },
  {
    kinds: ['virtualMachine', 'volume'],
    upgrade: (value) => value,
    // A coordinator that does not know these fields would create empty volumes and guests without a
    // login.
    downgrade(value) {
      const { cloudInit, compute, image } = (value as Imaged).spec
      if (compute?.firmware !== undefined) throw notYet('VM with UEFI')
      if (cloudInit !== undefined) throw notYet('VM with cloud-init data')
      if (image !== undefined) throw notYet('volume created from an image')
      return value
    },
  },
  {
    kinds: ['virtualMachine', 'image'],
    upgrade: (value) => value,
    // Who does not know them would stop the guest, and could not show or serve the others.
    downgrade(value, kind) {
      if (kind === 'image') {
        if ((value as Image).spec.url === '') throw notYet('image from a file')
        return value
      }

      const { spec, status } = value as VirtualMachine
      if (status.poweredOn) throw notYet('VM that is started manually')
      if (spec.disks.some(({ bus }) => bus === 'Firmware')) throw notYet('VM with a TPM')
      return value
    },
  },
  {
    kinds: ['volume', 'snapshot'],
    upgrade: (value) => value,
    // An older coordinator would take a partial copy for a complete one, and delete its source.
    downgrade(value, kind) {
      if (kind === 'volume') {
        const { move } = (value as Volume).status
        if (move?.transferPool !== undefined || move?.toNode === '') {
          throw notYet('move of snapshots or of an unreplicated volume')
        }
      } else if ((value as Snapshot).status.replicas.some((copy) => copy.transferOperation)) {
        throw notYet('snapshot transfer')
      }

      return value
    },
  },
  {
    kinds: ['cluster', 'tenant'],
    upgrade: (value) => value,
    // An older coordinator would choose the engine by tokens, and drop the ceiling in an update.
    downgrade(value, kind) {
      if (kind === 'cluster' && (value as ClusterInfo).vmEngine) throw notYet('VM engine setting')

      if (kind === 'tenant' && (value as RecordTypes['tenant']).spec.maxPriority !== undefined) {
        throw notYet('tenant with a priority ceiling')
      }

      return value
    },
  },
  SCOPED_NAMES,
  SCHEMA_17,
  SCHEMA_18,
  SCHEMA_19,
  SCHEMA_20,
  SCHEMA_21,
  SCHEMA_22,
  SCHEMA_23,
  SCHEMA_24,
  SCHEMA_25,
  SCHEMA_26,
]

/** The first schema version in which new objects of tenants get qualified IDs. */
export const SCOPED_NAMES_SCHEMA: number = CHANGES.indexOf(SCOPED_NAMES) + 2

/** Every kind that this version knows. */
export const RECORD_KINDS: readonly RecordKind[] = [
  ...FIRST_KINDS,
  ...CHANGES.flatMap((change) => ('adds' in change ? change.adds : [])),
]

/** What this version reads and writes. */
export const RECORD_SCHEMAS = createRecordSchemas(CHANGES)

/**
 * Kind and id of a store key. Raises DATA_LOSS for what is no key, and FAILED_PRECONDITION, reason
 * `newer-records`, for a kind not known: stores have checksums, so a newer version has made it.
 */
export function parseRecordKey(key: string): { readonly kind: RecordKind; readonly id: string } {
  const [, kind, id] = /^([a-zA-Z]+)\/(.+)$/.exec(key) ?? []
  if (kind === undefined || id === undefined) {
    throw new KeelsonError('DATA_LOSS', `store key "${key}" is not <kind>/<id>`)
  }

  if (RECORD_KINDS.includes(kind as RecordKind)) return { kind: kind as RecordKind, id }
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `record ${key} is of a kind that this version does not know`,
    NEWER_RECORDS,
  )
}

function notYet(what: string): KeelsonError {
  return new KeelsonError(
    'FAILED_PRECONDITION',
    `no ${what} can be stored until all coordinators are upgraded`,
    {
      details: [
        'keelson cluster status shows their versions: upgrade those that are behind',
        'try again a minute after the last upgrade',
      ],
    },
  )
}

function parse(key: string, read: () => unknown): { readonly v?: unknown; readonly r?: unknown } {
  try {
    return read() as object
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', `record ${key} is not readable`, { cause })
  }
}
