/** Defines the table columns and detail view of volume snapshots. */
import {
  type Snapshot,
  type SnapshotReplica,
  snapshotMethodToJSON,
  snapshotPhaseToJSON,
  snapshotStageToJSON,
} from '@keelson/shared/api'
import {
  type Column,
  distinct,
  duration,
  enumLabel,
  exactSize,
  type Field,
  size,
  toneOf,
} from '../../output/index.ts'
import {
  describeConditions,
  identityFields,
  type Kind,
  lifeFields,
  metaColumns,
} from '../../resource/index.ts'

/** The phase of a snapshot, or of a part of it, as a word. */
export function snapshotPhase(part: { readonly phase: SnapshotReplica['phase'] } | undefined) {
  return enumLabel(snapshotPhaseToJSON(part?.phase ?? 0), 'SNAPSHOT_PHASE_')
}

function methodOf({ method }: SnapshotReplica): string {
  return enumLabel(snapshotMethodToJSON(method), 'SNAPSHOT_METHOD_')
}

/** How snapshots are shown. */
export const snapshotKind: Kind<Snapshot> = {
  singular: 'snapshot',
  plural: 'snapshots',
  id: ({ meta }) => meta?.name ?? '',
  columns: (nowMs) => [
    { title: 'NAME', cell: ({ meta }) => meta?.name ?? '' },
    { title: 'VOLUME', cell: ({ spec }) => spec?.volume ?? '' },
    { title: 'SIZE', cell: ({ status }) => size(status?.sizeBytes), right: true },
    { title: 'PHASE', cell: ({ status }) => snapshotPhase(status), tone: toneOf },
    { title: 'METHOD', cell: (item) => distinct(replicasOf(item).map(methodOf)) },
    { title: 'ALLOCATED', cell: (item) => size(allocated(item)), right: true },
    { title: 'NODES', cell: (item) => distinct(replicasOf(item).map(({ node }) => node)) },
    ...metaColumns<Snapshot>(nowMs),
  ],
  describe(item, to, nowMs) {
    const { meta, spec, status } = item
    const phase = snapshotPhase(status)
    to.fields([
      ...identityFields(meta),
      ['Volume', spec?.volume ?? ''],
      ['Phase', phase, toneOf(phase)],
      ['Size', exactSize(status?.sizeBytes)],
      ...momentFields(item),
      ...lifeFields(meta, nowMs),
    ])
    describeConditions(to, status?.conditions ?? [], nowMs)
    to.section('Replicas:', (inner) => inner.table(replicaColumns, replicasOf(item)))
  },
}

/** What it shares its moment with, and what that cost those who write. */
function momentFields({ meta, status }: Snapshot): Field[] {
  const { moment } = status ?? {}
  if (moment === undefined) return []

  const others = moment.snapshots.filter((name) => name !== meta?.name)
  const stage = enumLabel(snapshotStageToJSON(moment.stage), 'SNAPSHOT_STAGE_')
  const held = Object.entries(moment.heldMs).map(([node, ms]) =>
    ms === 0n ? `on ${node} at present` : `${duration(Number(ms))} on ${node}`,
  )

  return [
    ['Moment', stage, stage === 'Taken' ? 'plain' : 'warning'],
    ['Consistent with', others.join(', ')],
    ['Writes suspended', held.join(', ') || 'no: there was no writer'],
  ]
}

const replicaColumns: readonly Column<SnapshotReplica>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'POOL', cell: ({ pool }) => pool },
  { title: 'PHASE', cell: (replica) => snapshotPhase(replica), tone: toneOf },
  { title: 'METHOD', cell: methodOf },
  { title: 'ALLOCATED', cell: ({ allocatedBytes }) => size(allocatedBytes), right: true },
  {
    title: 'COPIED',
    cell: ({ copiedBytes }) => (copiedBytes === 0n ? '' : size(copiedBytes)),
    right: true,
  },
  { title: 'MESSAGE', cell: ({ message }) => message },
]

function replicasOf(item: Snapshot): readonly SnapshotReplica[] {
  return item.status?.replicas ?? []
}

function allocated(item: Snapshot): bigint {
  return replicasOf(item).reduce((sum, { allocatedBytes }) => sum + allocatedBytes, 0n)
}
