/** `keelson cluster status`: show cluster health. */
import {
  type BackupSummary,
  ClusterServiceService,
  type ClusterStatus,
  type ControllerStatus,
  GetClusterStatusResponse,
  type StoreMember,
} from '@keelson/shared/api'
import {
  age,
  type Column,
  count,
  type Description,
  describe,
  duration,
  type Field,
  size,
  timeAndAge,
  timestamp,
} from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { defineVerb } from '../../verb/index.ts'
import { keeperColumns, summarizeArchive } from './archive.ts'
import { coordinatorColumns, coordinatorRows } from './coordinator.ts'
import { describeFindings } from './findings.ts'
import { describeGaps, describeTolerance } from './tolerance.ts'

/** `cluster status`. */
export const status = defineVerb({
  name: 'status',
  summary: 'show cluster health',
  description:
    'Lists the problems first, grouped by cause. -o wide adds the details of every problem, ' +
    'the coordinators, the etcd members and the controllers.',
  examples: ['cluster status', 'cluster status -o wide', 'cluster status -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ClusterServiceService.getClusterStatus, {
      withFailureTolerance: true,
    })

    const cluster = requireResponseField(response.status, 'status')
    await session.print({
      json: GetClusterStatusResponse.toJSON(response),
      names: [`cluster/${cluster.clusterId}`],
      human({ paint, wide, nowMs }) {
        const description = describe(paint, wide)
        describeHealth(cluster, description, wide)
        if (wide) describeDetails(cluster, description, nowMs)
        else description.fields([...identity(cluster), ...overview(cluster, nowMs)])

        description.section('Counts:', (inner) => describeCounts(cluster, inner))
        return description.text()
      },
    })
  },
})

/** A tenant's token gets neither findings nor details of the control plane. */
function isForTenant({ storeEngine }: ClusterStatus): boolean {
  return storeEngine === ''
}

function describeHealth(cluster: ClusterStatus, to: Description, wide: boolean): void {
  const { failureTolerance, findings, leader } = cluster
  to.section('Needs attention:', (inner) => describeFindings(findings, inner, wide))
  if (leader === '') to.line('This is the last known state, and may be outdated.', 'warning')
  else if (findings.length === 0 && !isForTenant(cluster)) to.line('No open problems.', 'good')

  if (failureTolerance) {
    to.section('Survives the loss of any one node:', (inner) =>
      describeTolerance(failureTolerance, inner),
    )

    to.section('Common causes:', (inner) => describeGaps(failureTolerance.commonCauses, inner))
  }
}

function identity({ clusterId, leader, version }: ClusterStatus): Field[] {
  return [
    ['Cluster', clusterId],
    ['Version', version],
    ['Leader', leader || 'none'],
  ]
}

/** The control plane and the backups in a few lines. */
function overview(cluster: ClusterStatus, nowMs: number): Field[] {
  if (isForTenant(cluster)) return []

  const { backups, coordinators, missingCoordinators, storeEngine, storeMembers } = cluster
  const known = coordinators.length + missingCoordinators.length
  const healthy = storeMembers.filter(({ problem }) => problem === '').length
  const members =
    storeMembers.length > 0 ? `, ${healthy} of ${storeMembers.length} members healthy` : ''

  return [
    ['Serving since', cluster.leader && timeAndAge(cluster.servingSince, nowMs)],
    ['CA expires', timestamp(cluster.caExpiresAt)],
    ['Coordinators', known > 0 ? `${coordinators.length} of ${known} running` : ''],
    [
      'Store',
      `${storeEngine}, revision ${cluster.revision}, ${size(cluster.storeSizeBytes)}${members}`,
    ],
    ['State archive', cluster.archive ? summarizeArchive(cluster.archive) : ''],
    ['Last backup', timeAndAge(cluster.lastBackupAt, nowMs) || 'none is known'],
    ['Without a backup', backups ? `${backups.missing} of ${backups.sources} VMs and volumes` : ''],
    ['Last restore', backups ? timeAndAge(backups.lastRestoreAt, nowMs) || 'none' : ''],
  ]
}

/** One line for each kind that has resources, with its phases. */
function describeCounts({ counts }: ClusterStatus, to: Description): void {
  const names = Object.keys(counts).filter((name) => counts[name]! > 0n)
  for (const ofKind of Map.groupBy(names.sort(), (name) => name.split('.')[0]).values()) {
    to.line(ofKind.map((name) => `${name}: ${count(counts[name]!)}`).join('  '))
  }
}

/** How the coordinator and its store run. */
function operating(cluster: ClusterStatus, nowMs: number): [label: string, value: string][] {
  const { revision, storeEngine, storeSizeBytes } = cluster
  return [
    ['Serving since', cluster.leader && timeAndAge(cluster.servingSince, nowMs)],
    ['Started in', duration(cluster.startMs)],
    ['Store', `${storeEngine}, revision ${revision}, ${size(storeSizeBytes)}`],
    ['CA expires', timestamp(cluster.caExpiresAt)],
    ['State archive', cluster.archive ? summarizeArchive(cluster.archive) : ''],
    ['Last backup', timeAndAge(cluster.lastBackupAt, nowMs) || 'none is known'],
  ]
}

function describeBackups(backups: BackupSummary, to: Description, nowMs: number): void {
  to.fields([
    ['Without a backup', `${backups.missing} of ${backups.sources}`],
    ['Overdue', count(backups.overdue)],
    ['Never restored', count(backups.untested)],
    ['Newest backup', timeAndAge(backups.lastBackupAt, nowMs) || 'none'],
    ['Last restore', timeAndAge(backups.lastRestoreAt, nowMs) || 'none'],
  ])
}

function describeDetails(cluster: ClusterStatus, to: Description, nowMs: number): void {
  to.fields([...identity(cluster), ...(isForTenant(cluster) ? [] : operating(cluster, nowMs))])
  const { backups } = cluster
  if (backups) {
    to.section('Backups of VMs and volumes:', (inner) => describeBackups(backups, inner, nowMs))
  }

  const coordinators = coordinatorRows(cluster)
  if (coordinators.length > 0) {
    to.section('Coordinators:', (inner) => inner.table(coordinatorColumns, coordinators))
  }

  const members: Column<StoreMember>[] = [
    { title: 'ENDPOINT', cell: ({ endpoint }) => endpoint },
    { title: 'ROLE', cell: ({ leader, version }) => (leader ? 'leader' : version && 'follower') },
    { title: 'VERSION', cell: ({ version }) => version },
    { title: 'SIZE', cell: ({ sizeBytes, version }) => version && size(sizeBytes), right: true },
    { title: 'QUOTA', cell: ({ quotaBytes }) => (quotaBytes ? size(quotaBytes) : ''), right: true },
    { title: 'NODE', cell: ({ node }) => node ?? '' },
    {
      title: 'PROBLEM',
      cell: ({ problem }) => problem,
      tone: (text) => (text === '-' ? 'plain' : 'bad'),
    },
  ]
  if (cluster.storeMembers.length > 0) {
    to.section('Store members:', (inner) => inner.table(members, cluster.storeMembers))
  }

  const keepers = cluster.archive?.keepers ?? []
  if (keepers.length > 0) {
    to.section('Archive keepers:', (inner) => inner.table(keeperColumns, keepers))
  }

  describeControllers(cluster.controllers, to, nowMs)
}

function describeControllers(
  controllers: readonly ControllerStatus[],
  to: Description,
  nowMs: number,
): void {
  const columns: Column<ControllerStatus>[] = [
    { title: 'NAME', cell: ({ name }) => name },
    { title: 'PASSES', cell: ({ passes }) => count(passes), right: true },
    { title: 'LAST', cell: ({ lastStartedAt }) => age(lastStartedAt, nowMs) },
    { title: 'TOOK', cell: ({ lastDurationMs }) => duration(lastDurationMs), right: true },
    {
      title: 'ERROR',
      cell: ({ lastError }) => lastError,
      tone: (text) => (text === '-' ? 'plain' : 'bad'),
    },
  ]

  to.section('Controllers:', (inner) => inner.table(columns, controllers))
}
