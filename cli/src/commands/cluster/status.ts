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
  size,
  timeAndAge,
  timestamp,
} from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { defineVerb } from '../../verb/index.ts'
import { coordinatorColumns, coordinatorRows } from './coordinator.ts'
import { describeFindings } from './findings.ts'
import { describeTolerance } from './tolerance.ts'

/** `cluster status`. */
export const status = defineVerb({
  name: 'status',
  summary: 'show cluster health',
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
        describeStatus(cluster, description, nowMs)
        const controllers = cluster.controllers.filter(({ lastError }) => wide || lastError !== '')
        describeControllers(controllers, description, nowMs)
        return description.text()
      },
    })
  },
})

/** How the coordinator and its store run. */
function operating(cluster: ClusterStatus, nowMs: number): [label: string, value: string][] {
  const { revision, storeEngine, storeSizeBytes } = cluster
  return [
    ['Serving since', cluster.leader && timeAndAge(cluster.servingSince, nowMs)],
    ['Started in', duration(cluster.startMs)],
    ['Store', `${storeEngine}, revision ${revision}, ${size(storeSizeBytes)}`],
    ['CA expires', timestamp(cluster.caExpiresAt)],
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

function describeStatus(cluster: ClusterStatus, to: Description, nowMs: number): void {
  to.fields([
    ['Cluster', cluster.clusterId],
    ['Version', cluster.version],
    ['Leader', cluster.leader || 'none'],
    // A tenant's token gets no further details.
    ...(cluster.storeEngine === '' ? [] : operating(cluster, nowMs)),
  ])
  if (cluster.findings.length > 0)
    to.section('Needs attention:', (inner) => describeFindings(cluster.findings, inner))
  const { backups, failureTolerance } = cluster
  if (failureTolerance)
    to.section('Survives the loss of any one node:', (inner) =>
      describeTolerance(failureTolerance, inner),
    )
  if (backups)
    to.section('Backups of VMs and volumes:', (inner) => describeBackups(backups, inner, nowMs))
  const coordinators = coordinatorRows(cluster)
  if (coordinators.length > 0)
    to.section('Coordinators:', (inner) => inner.table(coordinatorColumns, coordinators))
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
  if (cluster.storeMembers.length > 0)
    to.section('Store members:', (inner) => inner.table(members, cluster.storeMembers))
  const counts = Object.entries(cluster.counts).sort(([a], [b]) => (a < b ? -1 : 1))
  to.section('Counts:', (inner) =>
    inner.fields(counts.map(([name, value]) => [name, count(value)] as const)),
  )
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
