/**
 * The coordinator's controllers. Each is a loop that rereads the state and submits the missing
 * changes, so none depends on what it holds in memory. Most pause while the cluster is on hold.
 *
 *   name            reads              writes
 *   node-liveness   nodes, presence    nodes (phase), the end of the hold after a replay
 *   volume-phase    nodes, volumes     volumes (replicas of offline nodes, condition Compliant)
 *   machine-state   nodes, VMs         VMs (phase, conditions), moves them off lost nodes
 *   failover        volumes, VMs       the same, for VMs without quorum
 *   start-order     VMs, presence      VMs (their turn to start, or to stop at a shutdown)
 *   hardware        profiles, inventory nodes (condition Conformant, allocatable), pools (Sound)
 *   disks           pools, tasks       pools (wear), drains failing ones, removes old tasks
 *   standbys        policies, VMs      VMs (failover node), events if capacity is lacking
 *   rebalance       rebalances, volumes starts moves and records their results
 *   auto-rebalance  VMs, their load    starts migrations, and keeps their history
 *   healing         nodes, volumes     replaces lost replicas, removes lost nodes
 *   resyncs         volumes, settings  volumes (queued resyncs)
 *   operations      operations, nodes  the next step of each, when it is due
 *   vm-snapshots    snapshots          VM snapshots (phase), removes those that are empty
 *   attachments     volumes            volumes (expired second attachments)
 *   exports         exports, snapshots exports (phase), their images and snapshots
 *   lost-pools      pools              removes the contents of lost pools
 *   carriers        VMs, networks      the networks that each node carries, and notifies it
 *   wireguard       nodes, tunnels     the rollout of encryption in transit, the revoked peers
 *   tenants         volumes, VMs       tenants that are referenced but have no record
 *   tenant-usage    tenants            daily usage
 *   tenant-traffic  port counters      daily usage (traffic), counted values
 *   history         events, operations removes the oldest, also idempotency keys and former names
 *   record-forms    coordinators       the schema version, once all support a newer one
 *   readings        nodes, pools, volumes, VMs   metrics files, nothing in the store
 *   backups         backups, jobs      backups, targets, restores, jobs, expendable snapshots
 *   schedules       schedules, sources runs of schedules, their snapshots, backups and restores
 *   cluster-backups schedules, store   the cluster state to a backup target, and the result
 *   convergence     all resources      nothing: times those that are not as requested
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { ControllerStatus } from '@keelson/shared/model'
import { type ReconcileLoop, type Rng, startReconcileLoop } from '@keelson/shared/runtime'
import { expiredRecords, TRACKED_KINDS } from '../kinds/index.ts'
import { isClusterOnHold, type StateView } from '../state/index.ts'
import type { Change } from '../store/commit/index.ts'
import { createAssignmentController } from './assignments.ts'
import { expireAttachments } from './attachments.ts'
import { createAutoRebalanceController } from './auto-rebalance.ts'
import { advanceBackups, concernsBackups } from './backups.ts'
import { backUpCluster, type ClusterBackupDeps } from './cluster-backups.ts'
import {
  CONVERGENCE_PERIOD_MS,
  type ConvergenceController,
  createConvergenceController,
} from './convergence.ts'
import { reconcileDisks } from './disks.ts'
import { advanceExports } from './exports.ts'
import { createFailoverController, FAILOVER_PERIOD_MS } from './failover.ts'
import { createFailoverNodeController, type FailoverNodeDeps } from './failover-nodes.ts'
import { createHardwareController } from './hardware.ts'
import { createHealingController } from './healing.ts'
import { createSkipLog } from './isolation.ts'
import { createLivenessController, LIVENESS_PERIOD_MS, type LivenessDeps } from './liveness.ts'
import { cleanUpLostPools } from './lost-pools.ts'
import { type MetricsControllerDeps, recordMetricsHistory } from './metrics.ts'
import { createOperationController } from './operations.ts'
import { advanceRebalances } from './rebalance.ts'
import { createResyncController, type ResyncController } from './resyncs.ts'
import { advanceSchedules } from './schedules.ts'
import { createSchemaUpgradeController, type SchemaUpgradeDeps } from './schema-upgrade.ts'
import { advanceStartOrder } from './start-order.ts'
import { createTenantRecordController, recordTenantTraffic, recordTenantUsage } from './tenants.ts'
import { createThrottle } from './throttle.ts'
import { advanceEncryption } from './transit-encryption.ts'
import { refreshVmSnapshots } from './vm-snapshots.ts'
import { createVmController } from './vms.ts'
import { createVolumeController } from './volume-state.ts'

export interface ControllerOptions
  extends LivenessDeps,
    ClusterBackupDeps,
    SchemaUpgradeDeps,
    MetricsControllerDeps,
    FailoverNodeDeps {
  readonly rng: Rng
  readonly keepEvents: number
  readonly keepOperations: number
  readonly onError: (controller: string, error: KeelsonError) => void
}

export interface Controllers {
  status(): ControllerStatus[]
  /** Copies between replicas, in the order in which they go. */
  readonly resyncs: ResyncController['list']
  /** Absent on a standby. */
  readonly divergenceTimes?: ConvergenceController['times']
  stop(): Promise<void>
}

/** Writes may be blocked on a failed node. */
const OPERATIONS_PERIOD_MS = 1_000

/** Nodes start resyncs on their own, and should learn promptly which ones must wait. */
const RESYNCS_PERIOD_MS = 2_000

/** Agents end a second attachment by themselves; this is for the records. */
const ATTACHMENTS_PERIOD_MS = 5_000

/** What was in a lost pool goes in pieces that fit one transaction. */
const LOST_POOLS_PERIOD_MS = 5_000

/** What starts and ends between two looks is not counted. */
const TENANT_USAGE_PERIOD_MS = 300_000

/** Between looks at which versions there are. */
const RECORD_FORMS_PERIOD_MS = 5_000

/** Interval between checks for due metrics, short enough that no minute is skipped. */
const METRICS_PERIOD_MS = 10_000

/**
 * Cluster-wide loops pause for this multiple of their run time. Otherwise they would run once for
 * each of thousands of reconnecting nodes.
 */
const REST = 9

/** Nodes going online or offline are handled immediately, then at most once per this interval. */
const NODES_MS = 200

/** Record kinds that can affect a hardware verdict; nodes have a separate trigger. */
const JUDGED_KINDS: ReadonlySet<string> = new Set(['inventory', 'hardwareProfile', 'pool'])

/** Kinds of records that say how far the moves of a rebalance are. */
const MOVED_KINDS: ReadonlySet<string> = new Set(['rebalance', 'virtualMachine', 'volume'])

/** Record kinds that determine node assignments. */
const CARRIED_KINDS: ReadonlySet<string> = new Set(
  TRACKED_KINDS.flatMap(({ dependsOn = [], table }) => [table, ...dependsOn]),
)

/** These only keep the status true, or end the hold. */
const RUN_ON_HOLD: ReadonlySet<string> = new Set(['convergence', 'node-liveness', 'readings'])

type CreatePass = (parts: ControllerOptions) => (signal: AbortSignal) => Promise<void>

/** A skipped record shows as the controller's last error, but does not slow its loop down. */
function startController(
  options: ControllerOptions,
  timing: { readonly name: string; readonly periodMs: number; readonly rest: number },
  create: CreatePass,
): ReconcileLoop {
  const { clock, rng } = options
  const skipped = createSkipLog(clock)
  const onError = (error: KeelsonError) => options.onError(timing.name, error)
  const parts: ControllerOptions = {
    ...options,
    onSkip(subject, cause) {
      if (skipped.add(subject, cause)) {
        onError(new KeelsonError('INTERNAL', `skipped ${subject}`, { cause }))
      }
    },
  }

  let pass: ReturnType<CreatePass> | undefined = create(parts)
  const loop = startReconcileLoop({
    ...timing,
    clock,
    rng,
    onError,
    async pass(signal) {
      // It starts over afterward, because no node has self-fenced in the time that it has counted.
      const isPaused = !RUN_ON_HOLD.has(timing.name) && isClusterOnHold(options.pipeline.state)
      pass = isPaused ? undefined : (pass ?? create(parts))
      await pass?.(signal)
      skipped.expire()
    },
  })

  return {
    ...loop,
    status: () => ({ ...loop.status(), lastError: loop.status().lastError ?? skipped.summary() }),
  }
}

export function startControllers(options: ControllerOptions): Controllers {
  const { pipeline, clock } = options
  const start = (name: string, periodMs: number, create: CreatePass, rest = 0) =>
    startController(options, { name, periodMs, rest }, create)

  const volumePhase = start('volume-phase', 5_000, createVolumeController, REST)
  const vmState = start('machine-state', 10_000, createVmController, REST)
  const hardware = start('hardware', 10_000, createHardwareController, REST)
  const failoverNodes = start('standbys', 10_000, createFailoverNodeController, REST)
  const rebalance = start(
    'rebalance',
    5_000,
    (parts) => (signal) => advanceRebalances(parts, signal),
  )

  const healing = start('healing', 10_000, createHealingController, REST)
  const keeper = createResyncController(options)
  const resyncs = start('resyncs', RESYNCS_PERIOD_MS, () => keeper.pass)
  const carriers = start('carriers', 10_000, createAssignmentController)
  const vmSnapshots = start(
    'vm-snapshots',
    10_000,
    (parts) => () => refreshVmSnapshots(parts),
    REST,
  )

  const backups = start('backups', 1_000, (parts) => () => advanceBackups(parts), REST)
  const wireguard = start('wireguard', 5_000, (parts) => () => advanceEncryption(parts), REST)
  const convergence = createConvergenceController(pipeline.state, clock)
  const loops: ReconcileLoop[] = [
    start('node-liveness', LIVENESS_PERIOD_MS, createLivenessController),
    volumePhase,
    vmState,
    start('failover', FAILOVER_PERIOD_MS, createFailoverController),
    start('start-order', 1_000, (parts) => () => advanceStartOrder(parts), REST),
    hardware,
    failoverNodes,
    rebalance,
    start('auto-rebalance', METRICS_PERIOD_MS, createAutoRebalanceController),
    healing,
    resyncs,
    start('operations', OPERATIONS_PERIOD_MS, createOperationController),
    start('exports', OPERATIONS_PERIOD_MS, (parts) => () => advanceExports(parts)),
    start(
      'lost-pools',
      LOST_POOLS_PERIOD_MS,
      (parts) => (signal) => cleanUpLostPools(parts, signal),
    ),
    start('attachments', ATTACHMENTS_PERIOD_MS, (parts) => () => expireAttachments(parts)),
    start('disks', 10_000, (parts) => () => reconcileDisks(parts)),
    vmSnapshots,
    carriers,
    wireguard,
    start('tenants', 1_000, createTenantRecordController),
    start(
      'tenant-usage',
      TENANT_USAGE_PERIOD_MS,
      (parts) => (signal) => recordTenantUsage(parts, signal),
    ),
    start('tenant-traffic', 30_000, (parts) => (signal) => recordTenantTraffic(parts, signal)),
    start('history', 10_000, (parts) => (signal) => pruneHistory(parts, signal)),
    start('record-forms', RECORD_FORMS_PERIOD_MS, createSchemaUpgradeController),
    start('readings', METRICS_PERIOD_MS, (parts) => () => recordMetricsHistory(parts)),
    backups,
    start('schedules', 1_000, (parts) => (signal) => advanceSchedules(parts, signal)),
    start('cluster-backups', 2_000, (parts) => (signal) => backUpCluster(parts, signal)),
    start('convergence', CONVERGENCE_PERIOD_MS, () => convergence.pass, REST),
  ]

  const onNodes = createThrottle(clock, NODES_MS, () => {
    for (const loop of [carriers, failoverNodes, hardware, volumePhase, healing, vmState]) {
      loop.trigger()
    }
  })

  // A refused attachment may succeed after the volume's next report.
  const onAwaitedVolumes = createThrottle(clock, AWAITED_VOLUMES_MS, () => carriers.trigger())
  const isAwaited = ({ id, kind }: Change): boolean =>
    kind === 'volume' && isAwaitedByVm(pipeline.state, id)

  const unsubscribe = pipeline.feed.subscribe(({ changes }) => {
    if (changes.some(isAwaited)) onAwaitedVolumes.ask()
    if (changes.some(({ kind }) => MOVED_KINDS.has(kind))) rebalance.trigger()

    if (changes.some(({ kind, value }) => CARRIED_KINDS.has(kind) || isLetGo(kind, value))) {
      carriers.trigger()
    }

    if (changes.some(({ kind }) => kind === 'settings')) resyncs.trigger()
    if (changes.some(({ kind }) => kind === 'snapshot')) vmSnapshots.trigger()
    if (changes.some(({ kind }) => kind === 'wireguard' || kind === 'cluster')) wireguard.trigger()
    if (changes.some(concernsBackups)) backups.trigger()
    if (changes.some(({ kind }) => kind === 'policy')) failoverNodes.trigger()
    if (changes.some(({ kind }) => JUDGED_KINDS.has(kind))) hardware.trigger()
    if (changes.some(({ kind }) => kind === 'node')) onNodes.ask()
  })

  return {
    resyncs: keeper.list,
    divergenceTimes: convergence.times,
    status: () =>
      loops.map((loop) => {
        const { name, passes, lastStartedAt, lastDurationMs, lastError } = loop.status()
        return {
          name,
          passes,
          lastDurationMs: lastDurationMs ?? 0,
          lastError: lastError ?? '',
          ...(lastStartedAt !== undefined && { lastStartedAt }),
        }
      }),
    async stop() {
      unsubscribe()
      onNodes.stop()
      onAwaitedVolumes.stop()
      await Promise.all(loops.map((loop) => loop.stop()))
    },
  }
}

const AWAITED_VOLUMES_MS = 250

function isAwaitedByVm({ nodeIndex, virtualMachines, volumes }: StateView, name: string): boolean {
  const attached = volumes.get(name)?.status.attachments?.map(({ node }) => node) ?? []
  return [...nodeIndex.vmsOf(name)].some((vm) => {
    const { node, phase, targetNode } = virtualMachines.get(vm)!.status
    const needed = phase === 'Starting' ? node : targetNode
    return needed !== '' && !attached.includes(needed)
  })
}

/** A node has released an item, for which another node may be waiting. */
function isLetGo(kind: string, value: unknown): boolean {
  return kind === 'hostItem' && value === undefined
}

async function pruneHistory(options: ControllerOptions, signal: AbortSignal): Promise<void> {
  const { pipeline, admission, clock, keepEvents, keepOperations } = options
  const { state } = pipeline

  // A table remembers deleted IDs until it is next listed.
  for (const kind of ['event', 'operation', 'idempotencyKey', 'formerName'] as const) {
    state.table(kind).sortedIds()
  }

  while (!signal.aborted && expiredRecords(state, clock.now()).length > 0) {
    await pipeline.submit(admission.plain('ExpireRecords', 'controller/history', {}))
  }

  while (!signal.aborted) {
    const before = state.events.size + state.operations.size
    await pipeline.submit(
      admission.plain('PruneHistory', 'controller/history', { keepEvents, keepOperations }),
    )

    if (state.events.size + state.operations.size >= before) return
  }
}
