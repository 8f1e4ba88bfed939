/** Limits on the size of a spec, and on the number of objects that have no quota. */

import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, type ObjectMeta, topLevelTenant } from '@keelson/shared/model'
import {
  createTally,
  type ReadonlyTable,
  type RecordKind,
  type StateView,
  type Write,
} from '../../state/index.ts'
import { OWNED_KINDS } from '../across-kinds/ownership.ts'
import { refuseInvalid } from '../common/refuse.ts'

/** Leaves space in a transaction for the status and for related records. */
const MAX_SPEC_BYTES = 512 * 1024
/** Of each kind, for a top-level tenant and its descendants together. */
const MAX_OBJECTS = 500
/** Every volume and VM can have dozens. */
const MAX_BACKUPS = 20_000

interface Stored {
  readonly meta: ObjectMeta
  readonly spec?: object
}

interface Counter {
  readonly plural: string
  ownerOf(record: Stored): string
  count(table: ReadonlyTable<Stored>): ReadonlyMap<string, number>
}

function counter(plural: string, field: 'name' | 'tenant'): Counter {
  const ownerOf = ({ meta }: Stored) => topLevelTenant(meta[field] ?? '')
  return { plural, ownerOf, count: createTally(ownerOf) }
}

/** Tenant quotas limit these kinds instead. */
const WITH_QUOTA: readonly RecordKind[] = [
  'network',
  'snapshot',
  'virtualMachine',
  'vmSnapshot',
  'volume',
]

const COUNTERS = new Map<RecordKind, Counter>([['tenant', counter('tenants', 'name')]])
for (const { kind, resource } of OWNED_KINDS.values()) {
  if (!WITH_QUOTA.includes(kind)) {
    COUNTERS.set(kind, counter(`${resource.noun.replaceAll('-', ' ')}s`, 'tenant'))
  }
}

const specBytes = (record: Stored | undefined): number =>
  Buffer.byteLength(JSON.stringify(record?.spec ?? {}))

/** INVALID_ARGUMENT for an oversized spec, RESOURCE_EXHAUSTED for one object too many. */
export function checkObjectLimits(state: StateView, { id, kind, value }: Write): void {
  const record = value as Stored | undefined
  if (!record?.spec) return

  const table = state.table(kind) as unknown as ReadonlyTable<Stored>
  const before = table.get(id)
  if (record.spec === before?.spec) return

  const bytes = specBytes(record)
  if (bytes > MAX_SPEC_BYTES && bytes > specBytes(before)) {
    refuseInvalid(
      `the spec of "${id}" has ${formatSize(bytes)}; the limit is ${formatSize(MAX_SPEC_BYTES)}`,
    )
  }

  const counted = COUNTERS.get(kind)
  const owner = counted?.ownerOf(record)
  const limit = kind === 'dataBackup' ? MAX_BACKUPS : MAX_OBJECTS
  if (before || !counted || !owner || (counted.count(table).get(owner) ?? 0) < limit) return
  throw new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `cannot create "${id}": a top-level tenant and its descendants are limited to ${limit} ${counted.plural}`,
    { reason: 'over-quota', details: [`delete unused ${counted.plural} first`] },
  )
}
