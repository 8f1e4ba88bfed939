/**
 * The model of an agent's reports, for every test that has no real agent. By default the node has
 * reached its desired state. A `NodeBehavior` supplies what that state does not determine.
 */
import type {
  DesiredItem,
  DesiredPool,
  DesiredReplica,
  DesiredSnapshot,
  DesiredState,
  ItemPhase,
  ObservedItem,
  ObservedPool,
  ObservedReplica,
  ObservedState,
} from '@keelson/shared/model'
import { decodeItem, specField } from '@keelson/shared/node-items'
import { isReplaced } from '../kinds/index.ts'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import type { StateView } from '../state/index.ts'
import { appliedEpoch, type ReplicationFaults, replicationState } from './replicated.ts'
import { observedPool, observedReplica, observedSnapshot, reportOf } from './report.ts'

/** How a node differs from a healthy one that acts at once. */
export interface NodeBehavior {
  /** Overrides fields of a pool's report. */
  pool?(pool: DesiredPool): Partial<ObservedPool>
  /** Called for each DRBD device that should exist. */
  replication?(replica: DesiredReplica): ReplicationFaults
  /** A snapshot is not reported while it is being taken. */
  isTaking?(snapshot: DesiredSnapshot): boolean
  /** Whether a migrating guest has reached this node. By default it does once it is expected. */
  hasArrived?(vmUid: string): boolean
  /** The VMs that run on the node, for a node that follows them with `updateGuests`. */
  readonly guests?: ReadonlySet<string>
  /**
   * Also reports the results of downloads, backup jobs, disk copies and disk tasks. Otherwise the
   * test reports them when it wants them to end.
   */
  readonly finishesTasks?: boolean
  /** Overrides fields of a node item's report. */
  item?(item: DesiredItem): Partial<ObservedItem> | undefined
}

const NEW_POOL_BYTES = 8 * 2 ** 30
/** How long the node suspends writes for a snapshot. */
const HELD_MS = 40
const BACKUP_LAYER = { id: '0'.repeat(64), lengthBytes: 1024, sha256: '0'.repeat(64) }

/** The full report of a node on a desired state. */
export function modelReport(desired: DesiredState, behavior: NodeBehavior = {}): ObservedState {
  const { diskTasks = [], holds, items } = desired
  const snapshots = desired.snapshots.filter((snapshot) => !behavior.isTaking?.(snapshot))

  return reportOf({
    appliedGeneration: desired.generation,
    full: true,
    pools: desired.pools.map((pool) =>
      observedPool(pool.uid, { phase: phaseOf(pool), ...behavior.pool?.(pool) }),
    ),
    replicas: desired.replicas.map((replica) => reportReplica(desired, replica, behavior)),
    snapshots: snapshots.map((snapshot) =>
      observedSnapshot(snapshot.uid, {
        phase: phaseOf(snapshot),
        ...(snapshot.intent === 'Present' && { method: 'Reflink' as const }),
      }),
    ),
    ...(items && { items: items.map((item) => reportItem(item, behavior)) }),
    ...(holds && {
      holds: holds.map((hold) => ({
        uid: hold.uid,
        phase: phaseOf(hold),
        message: '',
        heldMs: hold.intent === 'Present' ? 0 : HELD_MS,
        confirmed: true,
      })),
    }),
    ...(behavior.finishesTasks && {
      diskTasks: diskTasks.map(({ id }) => ({ id, phase: 'Ready' as const, message: '' })),
    }),
  })
}

/** The same for a node of a cluster state, whose pools keep the sizes that they last reported. */
export function convergedReport(
  state: StateView,
  node: string,
  desired: DesiredState = deriveDesiredState(state, node),
  behavior: NodeBehavior = {},
): ObservedState {
  return modelReport(desired, {
    ...behavior,
    replication(replica) {
      const faults = behavior.replication?.(replica) ?? {}
      return { ...faults, apart: withRefusingPeers(state, node, replica, faults.apart) }
    },
    pool(pool) {
      const status = state.pools.get(`${node}/${pool.name}`)?.status
      return {
        totalBytes: status?.totalBytes || NEW_POOL_BYTES,
        freeBytes: status?.freeBytes || NEW_POOL_BYTES,
        ...behavior.pool?.(pool),
      }
    },
  })
}

/** Adds the peers that have been told to refuse the node to those that it does not reach. */
export function withRefusingPeers(
  state: StateView,
  node: string,
  { replication, volumeUid }: DesiredReplica,
  apart: ReadonlyMap<string, number> = new Map(),
): ReadonlyMap<string, number> {
  const volume = state.volumes.get(state.nodeIndex.volumeByUid(volumeUid) ?? '')
  if (!volume || !isReplaced(volume, node)) return apart
  return new Map(replication?.peers.map((peer) => [peer.node, apart.get(peer.node) ?? 0]))
}

/** Starts and stops guests as a new desired state asks. */
export function updateGuests(guests: Set<string>, { items = [] }: DesiredState): void {
  for (const item of items.filter(({ kind }) => kind === 'machine')) {
    const state = guestState(item, { guests })
    if (state === 'Stopped') guests.delete(item.uid)
    else if (state !== 'Starting') guests.add(item.uid)
  }
}

function phaseOf({ intent }: Pick<DesiredItem, 'intent'>): ItemPhase {
  return intent === 'Present' ? 'Ready' : 'Absent'
}

function reportReplica(
  { node, transfers }: DesiredState,
  replica: DesiredReplica,
  behavior: NodeBehavior,
): ObservedReplica {
  const { intent, role, sizeBytes, volume, volumeUid } = replica
  if (intent === 'Absent') return observedReplica(volumeUid, { phase: 'Absent' })

  const device = { sizeBytes, devicePath: `/dev/keelson/${volume}`, kernelDevice: '/dev/loop0' }
  const transfer = transfers?.find((one) => one.volumeUid === volumeUid && one.target.node === node)
  return observedReplica(volumeUid, {
    ...(role === 'Diskful' && device),
    ...reportDrbd(replica, behavior),
    // The target of a transfer stays Pending until the move has switched over.
    ...(transfer && { receivedTransfer: transfer.id, phase: 'Pending' as const }),
  })
}

function reportDrbd(replica: DesiredReplica, behavior: NodeBehavior): Partial<ObservedReplica> {
  if (!replica.replication) return {}

  const { peers, verifyToken } = replica.replication
  const faults = behavior.replication?.(replica) ?? {}
  const canVerify = peers.every(({ node, role }) => role !== 'Diskful' || !faults.apart?.has(node))
  const replication = replicationState(replica, faults)!
  return {
    replication,
    ...(verifyToken && canVerify && { verifiedToken: verifyToken }),
    ...appliedEpoch(replica.replication, replication),
  }
}

function reportItem(item: DesiredItem, behavior: NodeBehavior): ObservedItem {
  const { intent, kind, uid } = item
  const status = {
    ...(kind === 'machine' && vmStatus(item, behavior)),
    ...(intent === 'Present' && behavior.finishesTasks && taskResult(item)),
  }

  return { kind, uid, phase: phaseOf(item), message: '', status, ...behavior.item?.(item) }
}

function vmStatus(item: DesiredItem, behavior: NodeBehavior): object {
  // Only a node that follows its guests can promise to stop them.
  const failover = behavior.guests && specField('machine', item.spec, 'failover')
  const removal = item.intent === 'Absent' ? decodeItem('machine', 'removal', item.spec) : undefined
  return {
    ...(removal && { removalId: removal.removalId ?? 0 }),
    state: guestState(item, behavior),
    ...(failover && { failoverRevision: failover.revision }),
  }
}

function guestState({ intent, spec, uid }: DesiredItem, behavior: NodeBehavior): string {
  if (intent === 'Absent') return 'Stopped'

  const { guests, hasArrived } = behavior
  const move = specField('machine', spec, 'move')
  if (hasArrived?.(uid) ?? move?.role === 'Arrives') return 'Running'
  if (!specField('machine', spec, 'isRunning')) return 'Stopped'
  if (!guests) return 'Running'

  // Another node may still run the VM, so it is not started here.
  if (move?.role === 'Waits' && !guests.has(uid)) return 'Starting'
  return move?.role === 'Leaves' ? 'Migrating' : 'Running'
}

function taskResult({ kind, spec }: DesiredItem): object {
  if (kind === 'backupJob') return { layers: [BACKUP_LAYER], repositories: 0 }

  if (kind === 'image') {
    const written = decodeItem('image', 'spec', spec).volumes.map(({ uid }) => uid)
    return { format: 'raw', sizeBytes: 2 ** 20, written }
  }

  const copy = kind === 'machine' && specField('machine', spec, 'diskCopy')
  if (!copy) return {}
  return { diskCopy: { id: copy.id, state: copy.isSwitching ? 'Complete' : 'Mirrored' } }
}
