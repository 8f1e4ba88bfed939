/**
 * Serializes records and converts them between schema versions. Each stored text names its version.
 * A change is reversible until it leaves the upgrade window, because coordinators of two releases
 * may lead alternately. The version that a cluster writes is in `cluster/info`, the first record to
 * use it.
 */

import { assert, KeelsonError, NEWER_RECORDS } from '@keelson/shared/errors'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import {
  type ClusterInfo,
  type RecordKind,
  type RecordTypes,
  recordKey,
  type StoredSchemaVersions,
  type Write,
} from './records.ts'
import {
  NEW_IN_SCHEMA_26,
  NEW_IN_SCHEMA_27,
  NEW_IN_SCHEMA_32,
  type NewFeatures,
} from './schema-features.ts'
import { withQuorumHistory, withSoleCopies } from './schema-sole-copies.ts'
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
  /** Older versions are only read. */
  readonly oldestWritable: number
  /**
   * Encodes a record in a schema version from `oldestWritable` on. Raises FAILED_PRECONDITION for
   * values that the version cannot express.
   */
  encode(write: Pick<Write, 'kind'> & { readonly value: unknown }, form: number): string
  /**
   * Decodes a record into the current schema version. Raises DATA_LOSS if it is unreadable, and
   * FAILED_PRECONDITION, reason `newer-records`, if its schema version is unknown.
   */
  decode<K extends RecordKind>(kind: K, id: string, text: string): RecordTypes[K]
  /** Kinds that differ between two schema versions. */
  changedKinds(from: number, to: number): readonly RecordKind[]
}

/** The schema versions of a cluster's stored records. */
export function storedSchemaVersions(info: ClusterInfo | undefined): StoredSchemaVersions {
  return info?.forms ?? { written: 1, oldest: 1 }
}

/** Builds the schema versions from a list of changes, oldest first. */
export function createRecordSchemas(
  changes: readonly SchemaChange[],
  oldestWritable = 1,
): RecordSchemas {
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

  const parseSection = createSectionParser()
  return {
    newest,
    oldestWritable,
    encode({ kind, value }, form) {
      assert(form >= oldestWritable, `schema version ${form} is no longer written`)
      if (form < (bornIn.get(kind) ?? 1)) throw notYet(kind)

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

/**
 * The later schema versions, by number. Add each schema change or new kind here. A number that is
 * missing only kept older coordinators from leading, and changed no record.
 */
const CHANGES_BY_VERSION: Readonly<Record<number, SchemaChange>> = {
  2: { adds: ['ovsBridge'] },
  6: { adds: ['tenant', 'tenantUsage'] },
  7: { adds: ['network', 'hostItem', 'router', 'securityGroup'] },
  9: { adds: ['loadBalancer'] },
  11: { adds: ['image'] },
  17: {
    adds: [
      'volumeExport',
      'vmSnapshot',
      'dataBackupTarget',
      'dataBackupSecret',
      'dataBackup',
      'dataBackupJob',
      'dataBackupRestore',
      'schedule',
    ],
  },
  18: { adds: ['wireguard', 'oidcProvider', 'securityAudit', 'securityAuditExpiry'] },
  20: { adds: ['deletedTenant', 'sshKey'] },
  21: {
    adds: [
      'floatingIp',
      'formerName',
      'idempotencyKey',
      'rebalanceHistory',
      'notificationQueue',
      'notificationSecret',
      'notificationTarget',
      'trafficCounters',
    ],
  },
  25: { adds: ['networkSecret'] },
  26: additive(NEW_IN_SCHEMA_26, []),
  27: {
    kinds: ['rebalance', 'virtualMachine', 'volume'],
    upgrade: (value, kind) => (kind === 'volume' ? withSoleCopies(value) : value),
    downgrade(value, kind) {
      additive(NEW_IN_SCHEMA_27, []).downgrade(value, kind)

      // Earlier coordinators space a plan's copies out by the bytes that it has started.
      if (kind === 'rebalance') return { owed: { bytes: 0, at: 0 }, ...(value as object) }
      return kind === 'volume' ? withQuorumHistory(value) : value
    },
  },
  28: { adds: ['position', 'terms'] },
  29: { adds: [] },
  30: { adds: ['managedApp'] },
  31: { adds: ['managedAppUsage'] },
  32: additive(NEW_IN_SCHEMA_32, []),
}

const NEWEST = Math.max(...Object.keys(CHANGES_BY_VERSION).map(Number))

const CHANGES: readonly SchemaChange[] = Array.from(
  { length: NEWEST - 1 },
  (_, index) => CHANGES_BY_VERSION[index + 2] ?? { adds: [] },
)

/** Every kind that this version knows. */
export const RECORD_KINDS: readonly RecordKind[] = [
  ...FIRST_KINDS,
  ...CHANGES.flatMap((change) => ('adds' in change ? change.adds : [])),
]

/** What this version reads and writes. */
export const RECORD_SCHEMAS = createRecordSchemas(CHANGES, PREVIOUS_RELEASE.schemaVersion)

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
