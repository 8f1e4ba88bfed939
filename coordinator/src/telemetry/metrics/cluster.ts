/** Cluster-wide Prometheus metrics, which only the leader exports. */

import {
  type Condition,
  type HardwareReadings,
  type HealthFacts,
  isLocked,
  type PartHealth,
  RACK_LABEL,
  tenantAncestry,
} from '@keelson/shared/model'
import { collectFindings, locateControlPlane, type Term } from '../../api/index.ts'
import { runningTransfers } from '../../kinds/index.ts'
import {
  type Amounts,
  addAmounts,
  countByPhase,
  poolId,
  type StateView,
  suspensionOf,
  totalOwnUsage,
} from '../../state/index.ts'
import { volumesWithSoleCopy } from '../findings/index.ts'
import { archiveMetrics } from './archive.ts'
import { auditMetrics } from './audit.ts'
import { availabilityMetrics } from './availability.ts'
import { backupMetrics } from './backups.ts'
import { gauge, type Metric, type Sample } from './exposition.ts'
import { fencingMetrics } from './fencing.ts'
import { imageMetrics } from './images.ts'
import { networkMetrics } from './networks.ts'
import { nodeHardwareMetrics } from './node-hardware.ts'
import { notificationMetrics } from './notifications.ts'
import { oidcMetrics } from './oidc.ts'
import { tenantTrafficMetric } from './tenant-traffic.ts'
import { transitEncryptionMetrics } from './transit-encryption.ts'
import { vmOperationMetrics } from './vm-operations.ts'
import { vmUsageMetrics } from './vm-usage.ts'

/** The metrics that only the leader can report. */
export async function clusterMetrics(
  term: Term,
  authorityExpiresAt: number,
): Promise<readonly Metric[]> {
  const { pipeline, store } = term
  const status = await store.status()
  const plane = locateControlPlane(pipeline.state, status)
  const findings = collectFindings(term, status, {
    now: Date.now(),
    caExpiresAt: authorityExpiresAt,
  })

  const metrics = metricsOf(term)
  return [
    ...nodeMetrics(term, metrics),
    ...transitEncryptionMetrics(term.pipeline.state),
    ...fencingMetrics(term),
    ...availabilityMetrics(pipeline.state, plane),
    ...auditMetrics(term),
    ...archiveMetrics(term.archive?.status()),
    ...notificationMetrics(pipeline.state),
    ...storageMetrics(pipeline.state),
    ...resyncMetrics(term),
    ...oidcMetrics(pipeline.state, Date.now()),
    ...controllerMetrics(term),
    ...tenantMetrics(pipeline.state),
    ...networkMetrics(pipeline.state),
    ...imageMetrics(pipeline.state),
    ...backupMetrics(pipeline.state, Date.now()),
    ...vmOperationMetrics(pipeline.state, Date.now()),
    ...vmUsageMetrics(pipeline.state, metrics),
    gauge(
      'findings',
      'Number of resources with a problem that needs attention.',
      findings.map(({ count, reason, urgency }) => ({
        labels: { reason, urgency: urgency.toLowerCase() },
        value: count,
      })),
    ),
    gauge(
      'finding_cause_info',
      'Always 1. Names the finding that explains this one; empty for a root cause.',
      findings.map(({ causedBy = '', reason }) => ({
        labels: { reason, cause: causedBy },
        value: 1,
      })),
    ),
    gauge('store_size_bytes', 'Size of the cluster state store in bytes.', [
      { value: status.sizeBytes },
    ]),
    gauge(
      'store_free_bytes',
      'Free space available to the store in bytes.',
      status.freeBytes === undefined ? [] : [{ value: status.freeBytes }],
    ),
    gauge('store_revision', 'Revision of the latest committed transaction.', [
      { value: status.revision },
    ]),
    gauge(
      'store_member_healthy',
      'Whether the etcd member is healthy.',
      (status.members ?? []).map(({ endpoint, problem }) => ({
        labels: { endpoint },
        value: Number(problem === ''),
      })),
    ),
  ]
}

/** What tenants use and may use, a sample for each sort of resources. */
function tenantMetrics(state: StateView): readonly Metric[] {
  const used = new Map(
    state
      .table('tenant')
      .sortedIds()
      .map((tenant) => [tenant, totalOwnUsage(state.tenancy.standing(tenant))]),
  )

  const inTree = new Map([...used.keys()].map((tenant) => [tenant, new Map<string, number>()]))
  for (const [tenant, amounts] of used) {
    for (const above of tenantAncestry(tenant)) {
      addAmounts(inTree.get(above) ?? new Map(), amounts, 1)
    }
  }

  const each = (read: (tenant: string) => Amounts) =>
    [...used.keys()].flatMap((tenant) =>
      [...read(tenant)].map(([resource, value]) => ({ labels: { tenant, resource }, value })),
    )

  return [
    gauge(
      'tenant_used',
      'Resource usage of the tenant without descendants, in bytes, millicores or as a count.',
      each((tenant) => used.get(tenant)!),
    ),
    gauge(
      'tenant_used_in_tree',
      'Resource usage of the tenant and its descendants.',
      each((tenant) => inTree.get(tenant)!),
    ),
    gauge(
      'tenant_quota',
      'Quota of the tenant and its descendants.',
      each((tenant) => state.tenancy.standing(tenant).quota),
    ),
    gauge(
      'tenant_suspended',
      'Whether the tenant or an ancestor is suspended.',
      [...used.keys()].map((tenant) => ({
        labels: { tenant },
        value: suspensionOf(state, tenant) ? 1 : 0,
      })),
    ),
    tenantTrafficMetric(state),
  ]
}

/** How many things there are with the same labels. */
function counted<T>(things: Iterable<T>, labelsOf: (thing: T) => Record<string, string>): Sample[] {
  const groups = Map.groupBy(things, (thing) => JSON.stringify(labelsOf(thing)))
  return [...groups.values()].map((all) => ({ labels: labelsOf(all[0]!), value: all.length }))
}

function byPhase(table: Parameters<typeof countByPhase>[0]): Sample[] {
  return [...countByPhase(table)].map(([phase, value]) => ({ labels: { phase }, value }))
}

/** The present status of each condition. */
function conditionSamples(labels: Record<string, string>, conditions: readonly Condition[]) {
  return conditions.map(({ status, type }): Sample => {
    return { labels: { ...labels, condition: type, status }, value: 1 }
  })
}

/** Each node's components by health verdict. */
function partSamples(state: StateView): Sample[] {
  return state.nodes.sortedIds().flatMap((node) => {
    const health = state.inventory.get(`${node}/health`)?.facts as HealthFacts | undefined
    if (!health) return []

    const parts: Record<string, readonly PartHealth[]> = {
      disk: health.disks,
      memory_module: health.memoryModules,
      link: health.links,
      pci_device: health.pciDevices,
      bmc: health.bmc ? [health.bmc] : [],
    }

    return Object.entries(parts).flatMap(([part, all]) =>
      counted(all, ({ verdict }) => ({ node, part, verdict })),
    )
  })
}

/** The metrics of the connected nodes. */
function metricsOf({ dispatcher, pipeline }: Term): readonly HardwareReadings[] {
  return pipeline.state.nodes.sortedIds().flatMap((node) => {
    const { connected, readings } = dispatcher.presence(node) ?? {}
    return connected && readings ? readings : []
  })
}

function nodeMetrics(
  { dispatcher, pipeline }: Term,
  metrics: readonly HardwareReadings[],
): readonly Metric[] {
  const nodes = [...pipeline.state.nodes.values()]
  const seen = nodes.flatMap(({ meta }) => dispatcher.presence(meta.name) ?? [])
  const each = (read: (node: (typeof nodes)[number]) => number | undefined) =>
    nodes.flatMap((node) => {
      const value = read(node)
      return value === undefined ? [] : [{ labels: { node: node.meta.name }, value }]
    })

  return [
    gauge('nodes', 'Nodes by phase.', byPhase(pipeline.state.nodes)),
    gauge(
      'node_online',
      "Whether the node's agent is connected and sending heartbeats.",
      each(({ status }) => Number(status.phase === 'Online')),
    ),
    gauge(
      'node_maintenance',
      'Whether the node is in maintenance mode.',
      each(({ status }) => Number(status.maintenanceUntil !== undefined)),
    ),
    gauge(
      'node_kvm_usable',
      "Whether the node's libvirt can run VMs on KVM.",
      each(({ status: { hypervisor } }) => hypervisor && Number(hypervisor.accelerator === 'kvm')),
    ),
    gauge(
      'node_schedulable',
      'Whether the node is schedulable.',
      each(({ spec }) => Number(spec.schedulable)),
    ),
    gauge(
      'node_last_seen_timestamp_seconds',
      'Unix time at which the node was last seen.',
      each(({ meta }) => {
        const lastSeenAt = dispatcher.presence(meta.name)?.lastSeenAt
        return lastSeenAt === undefined ? undefined : lastSeenAt / 1_000
      }),
    ),
    gauge(
      'node_condition',
      'Node conditions and their current status.',
      nodes.flatMap(({ meta, status }) => conditionSamples({ node: meta.name }, status.conditions)),
    ),
    gauge(
      'node_info',
      'Rack of the node, for joining with other metrics.',
      nodes.map(({ meta }) => {
        return { labels: { node: meta.name, rack: meta.labels[RACK_LABEL] ?? '' }, value: 1 }
      }),
    ),
    gauge('node_parts', 'Hardware components by health status.', partSamples(pipeline.state)),
    gauge('agent_sessions', 'Number of connected agents.', [
      { value: seen.filter(({ connected }) => connected).length },
    ]),
    ...nodeHardwareMetrics(metrics),
  ]
}

function storageMetrics(state: StateView): readonly Metric[] {
  const pools = [...state.pools.values()]
  const each = (read: (pool: (typeof pools)[number]) => number) =>
    pools.map((pool) => ({
      labels: { node: pool.spec.node, pool: pool.meta.name },
      value: read(pool),
    }))

  const replicas = [...state.volumes.values()].flatMap(({ status }) => status.replicas)
  return [
    gauge(
      'pool_ready',
      'Whether the pool can be used.',
      each(({ spec, status }) =>
        Number(status.phase === 'Ready' && state.nodes.get(spec.node)?.status.phase !== 'Offline'),
      ),
    ),
    gauge(
      'pool_encrypted',
      'Whether the pool is encrypted.',
      each(({ spec }) => Number(spec.encryption !== undefined)),
    ),
    gauge(
      'pool_locked',
      'Whether the pool is encrypted and waits to be unlocked.',
      each((pool) => Number(isLocked(pool))),
    ),
    gauge(
      'pool_size_bytes',
      'Size of the pool.',
      each(({ status }) => status.totalBytes),
    ),
    gauge(
      'pool_free_bytes',
      'Free space in the pool.',
      each(({ status }) => status.freeBytes),
    ),
    gauge(
      'pool_promised_bytes',
      'Provisioned size of all volumes and snapshots in the pool.',
      each(
        ({ meta, spec }) =>
          state.nodeIndex.candidate(poolId(spec.node, meta.name))?.promisedBytes ?? 0,
      ),
    ),
    gauge(
      'pool_condition',
      'Pool conditions and their current status.',
      pools.flatMap(({ meta, spec, status }) =>
        conditionSamples({ node: spec.node, pool: meta.name }, status.conditions),
      ),
    ),
    gauge('volumes', 'Volumes by phase.', byPhase(state.volumes)),
    gauge(
      'volumes_with_sole_copy',
      'Volumes with two or more replicas whose latest writes may be on one disk.',
      [{ value: volumesWithSoleCopy(state.volumes).length }],
    ),
    gauge(
      'replicas',
      'Replicas by phase and DRBD disk state.',
      counted(replicas, ({ phase, replication }) => ({ phase, disk: replication?.disk ?? '' })),
    ),
    gauge('snapshots', 'Snapshots by phase.', byPhase(state.snapshots)),
    gauge('vm_snapshots', 'VM snapshots by phase.', byPhase(state.table('vmSnapshot'))),
    gauge('virtual_machines', 'VMs by phase.', byPhase(state.virtualMachines)),
    gauge('vm_start_turns', 'VMs with a start order by stage.', startTurns(state)),
    gauge('open_backups', 'Backups that a node has open for single files.', openBackups(state)),
  ]
}

function resyncMetrics({ controllers, pipeline }: Term): readonly Metric[] {
  const transfers = runningTransfers(pipeline.state).length
  const migrations = pipeline.state
    .runningOperations()
    .filter(({ kind }) => kind === 'VolumeMigration')

  const resyncs = controllers.resyncs()
  const remaining = resyncs.reduce((sum, { remainingBytes }) => sum + remainingBytes, 0)
  return [
    gauge(
      'resyncs',
      'DRBD resyncs by state.',
      counted(resyncs, ({ state }) => ({ state })),
    ),
    gauge('transfers', 'Running snapshot transfers and offline moves.', [{ value: transfers }]),
    gauge('volume_migrations', 'Running storage migrations.', [{ value: migrations.length }]),
    gauge('resync_remaining_bytes', 'Bytes left to resync.', [{ value: remaining }]),
  ]
}

function controllerMetrics({ controllers }: Term): readonly Metric[] {
  const all = controllers.status()
  const each = (read: (one: (typeof all)[number]) => number) =>
    all.map((one) => ({ labels: { controller: one.name }, value: read(one) }))

  return [
    {
      name: 'keelson_controller_passes_total',
      help: 'Reconcile passes of each controller.',
      type: 'counter',
      samples: each(({ passes }) => passes),
    },
    gauge(
      'controller_failing',
      "Whether the controller's last reconcile pass failed.",
      each(({ lastError }) => Number(lastError !== '')),
    ),
  ]
}

const START_STAGES = ['Queued', 'Starting', 'Settling', 'Up', 'TimedOut'] as const

function startTurns(state: StateView): Metric['samples'] {
  const vms = [...state.table('virtualMachine').values()]
  const stages = vms.flatMap(({ startTurn }) => startTurn?.stage ?? [])
  return START_STAGES.map((stage) => ({
    labels: { stage },
    value: stages.filter((one) => one === stage).length,
  }))
}

function openBackups(state: StateView): Metric['samples'] {
  return [{ value: state.runningOperations().filter(({ kind }) => kind === 'BackupBrowse').length }]
}
