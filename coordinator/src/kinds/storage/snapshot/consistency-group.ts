/**
 * Takes point-in-time snapshots across several replicas of a volume, or across several volumes.
 *
 *   Holding     every node that uses one of the volumes suspends writes, and every replica to be
 *               copied is proven current
 *   Taking      every node with data takes its snapshots
 *   Releasing   all snapshots exist; writes resume
 *   Taken       no node resumed writes early, so the snapshots are consistent
 *
 * Writes block from Holding to Releasing, so any problem (a node goes offline, fails, resumes
 * writes by itself or times out) aborts the group and deletes its snapshots. If no volume is in
 * use, the group ends when the last node has taken its snapshot, and waits a limited time for an
 * offline node.
 *
 * All snapshots share one `status.moment`, with the UID of the first. Until it is Taken, the
 * volumes cannot be attached, detached, resized or moved.
 */
import { assert } from '@keelson/shared/errors'
import {
  finishOperation,
  isConsistencyGroupOpen,
  type ObservedHold,
  type Snapshot,
  type SnapshotMoment,
  type SnapshotReplica,
  type SnapshotStage,
  subjectName,
  type Volume,
} from '@keelson/shared/model'
import {
  type Claim,
  copyTimeMs,
  endOperation,
  externalStep,
  keepWaiting,
  type NodeLoss,
  type OperationType,
  type Reaction,
  runningOperation,
  type StepResult,
  type Wait,
} from '../../../operations/index.ts'
import { type Draft, isReplicated, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { disconnectedFromWriter, disconnectedReplicaPair } from '../replica/connections.ts'
import { volumeClaim } from '../replica/volume-record.ts'
import { provesReplicasIdentical } from './equality.ts'
import { markSnapshotDeleting, putSnapshot } from './records.ts'
import { unprovenSources } from './sources.ts'

/** I/O resumes after this time, even without a coordinator. */
export const IO_SUSPEND_LEASE_MS = 10_000
/** A consistency group that suspends writes is aborted if it takes longer than this. */
const SUSPENDED_TIMEOUT_MS = 3 * IO_SUSPEND_LEASE_MS

/** How long a snapshot without writers waits for a node that is offline or keeps failing. */
const NO_WRITER_TIMEOUT_MS = 600_000

/** The nodes that may write to the volume, and so must suspend I/O. */
export function writerNodes({ status }: Volume): readonly string[] {
  return (status.attachments ?? []).map(({ node }) => node)
}

/**
 * The nodes that suspend writes to the volume during a snapshot. A DRBD volume is suspended on the
 * nodes where it is attached. For a volume without DRBD, `pausedNode` pauses the VM instead.
 */
export function suspendingNodes(
  volume: Volume,
  { pausedNode }: Pick<SnapshotMoment, 'pausedNode'>,
): readonly string[] {
  const isUnreplicated = volume.status.replicas.some(({ drbdNodeId }) => drbdNodeId === undefined)
  return isUnreplicated && pausedNode !== undefined ? [pausedNode] : writerNodes(volume)
}

/** A consistency group whose snapshots are still being taken. */
interface OpenGroup {
  readonly moment: SnapshotMoment
  readonly snapshots: readonly Snapshot[]
  /** Nodes that must suspend writes. */
  readonly writers: readonly string[]
}

/**
 * The group of snapshots that are being taken at the same point in time as this one, with their
 * shared progress (`moment`) and the nodes that must suspend writes. Undefined if the snapshot is
 * in no group, or the group has finished.
 */
function findOpenGroup(draft: Draft, snapshot: Snapshot | undefined): OpenGroup | undefined {
  const moment = snapshot?.status.moment
  if (!snapshot || !moment || !isConsistencyGroupOpen(snapshot)) return undefined

  const snapshots = moment.snapshots.map((name) => {
    const member = draft.get('snapshot', name)
    assert(member, `snapshot ${name} of an open moment`)
    return member
  })

  const writers = snapshots.flatMap(({ spec }) => {
    const volume = draft.get('volume', spec.volume)
    return volume ? suspendingNodes(volume, moment) : []
  })

  return { moment, snapshots, writers: [...new Set(writers)] }
}

/**
 * Records that a node has suspended writes for a group of snapshots (phase Ready), or has resumed
 * them (phase Absent). The group fails if the node reports an error, or resumes too early.
 */
export function recordIoSuspension(draft: Draft, node: string, report: ObservedHold): void {
  // A group is identified by the UID of its first snapshot.
  const first = draft.state.nodeIndex.snapshotByUid(report.uid)
  const group = findOpenGroup(draft, first === undefined ? undefined : draft.get('snapshot', first))
  if (!group?.writers.includes(node)) return

  if (report.phase === 'Failed') return failGroup(draft, group, `${node}: ${report.message}`)
  if (report.phase === 'Absent') return recordWritesResumed(draft, group, node, report)

  const { heldMs: suspendedMsByNode, stage } = group.moment
  const isExpected = stage === 'Holding' && !hasSuspendedWrites(group.moment, node)
  if (report.phase === 'Ready' && isExpected) {
    // The duration stays 0 until the node resumes writes.
    updateGroup(draft, group, { heldMs: { ...suspendedMsByNode, [node]: 0 } })
  }
}

/**
 * Records that a node has resumed writes, and for how long they were suspended. Fails the group
 * unless its snapshots had all been taken (stage Releasing).
 */
function recordWritesResumed(
  draft: Draft,
  group: OpenGroup,
  node: string,
  report: ObservedHold,
): void {
  const { confirmedNodes = [], heldMs: suspendedMsByNode, stage } = group.moment
  const isRecordedAsSuspended = suspendedMsByNode[node] === 0
  if (!isRecordedAsSuspended) return

  if (stage !== 'Releasing') {
    return failGroup(draft, group, `${node} resumed writes before the snapshot was complete`)
  }

  // `confirmed` means that the replicas were in sync when the node suspended writes.
  const confirmed = report.confirmed && { confirmedNodes: [...confirmedNodes, node] }
  updateGroup(draft, group, {
    // At least 1 ms, because 0 stands for "still suspended".
    heldMs: { ...suspendedMsByNode, [node]: Math.max(1, report.heldMs) },
    ...confirmed,
  })
}

/** Without a `moment`, a snapshot starts and ends in Taking. Without writers, it ends there. */
export const snapshotCreate: OperationType<Snapshot, SnapshotStage> = {
  kind: 'SnapshotCreate',
  find: (draft, operation) => draft.get('snapshot', subjectName(operation)),
  put: putSnapshot,
  stageOf: ({ status }) => status.moment?.stage ?? 'Taking',
  stages: {
    // A clone that a restore finds complete releases its snapshot early.
    Holding: {
      Failed: failIfImpossible,
      Taking: takeWhenSuspended,
      Releasing: externalStep,
      Cancelled: cancelSnapshot,
    },
    Taking: {
      Failed: failIfImpossible,
      Releasing: releaseWhenTaken,
      Succeeded: finishWhenResumed,
      Cancelled: cancelSnapshot,
    },
    Releasing: {
      Failed: failIfImpossible,
      Succeeded: finishWhenResumed,
      Cancelled: cancelSnapshot,
    },
    Taken: {},
  },
  claims: (snapshot, state) =>
    membersOf(state, snapshot).flatMap((member) => claimsOf(state, member)),
  waitingFor,
  onNodeLost: {
    Holding: failOnNodeLoss,
    Taking: failOnNodeLoss,
    Releasing: failOnNodeLoss,
    Taken: keepWaiting,
  },
  nodeTimeoutMs: () => NO_WRITER_TIMEOUT_MS,
  blocksWorkload: true,
  onPreempted(draft, snapshot) {
    dropSnapshots(draft, snapshot)
    return snapshot
  },
}

/** All snapshots that are taken together with this one, including itself. */
function membersOf(state: StateView, snapshot: Snapshot): readonly Snapshot[] {
  const names = snapshot.status.moment?.snapshots
  return names?.flatMap((name) => state.snapshots.get(name) ?? []) ?? [snapshot]
}

/** The claims (locks against conflicting requests) on a volume while this snapshot is taken. */
function claimsOf(state: StateView, snapshot: Snapshot): readonly Claim[] {
  const volume = state.volumes.get(snapshot.spec.volume)
  if (!volume || snapshot.status.phase === 'Deleting') return []

  const claim = volumeClaim(
    volume,
    'snapshotting',
    `snapshot "${snapshot.meta.name}" of the volume is being taken`,
  )

  // Blocking attachments does not protect a volume without DRBD, which a VM opens directly. So also
  // keep VMs from starting, or a guest could write between two snapshots of the group.
  const usesDrbd = isReplicated(volume)
  const mustExcludeGuests = isConsistencyGroupOpen(snapshot) && !usesDrbd

  return mustExcludeGuests ? [claim, { ...claim, activity: 'excluding-guests' }] : [claim]
}

/**
 * Lists the nodes that a snapshot operation is waiting for. Depending on the stage, they have yet
 * to suspend writes (Holding), take their snapshot (Taking) or resume writes (Releasing).
 */
function waitingFor(state: StateView, snapshot: Snapshot): readonly Wait[] {
  // `moment` is the shared progress of the snapshot's consistency group, if it is in one.
  const { moment, sizeBytes } = snapshot.status
  const members = membersOf(state, snapshot)
  if (!moment || moment.stage === 'Taking') {
    return replicasOf(members)
      .filter(({ phase }) => phase !== 'Ready')
      .map(({ node }) => ({
        reason: `${node} to take the snapshot`,
        node,
        // The time until the next percent of progress.
        expectedMs: copyTimeMs(sizeBytes / 100),
      }))
  }

  const verb = moment.stage === 'Holding' ? 'suspend' : 'resume'
  const isPending = (node: string): boolean =>
    moment.stage === 'Holding' ? !hasSuspendedWrites(moment, node) : !hasResumedWrites(moment, node)

  const writers = members
    .flatMap(({ spec }) => suspendingNodes(state.volumes.get(spec.volume)!, moment))
    .filter(isPending)
    .map((node) => ({ reason: `${node} to ${verb} writes`, node }))

  const unproven = moment.stage === 'Holding' ? unprovenNodes(state, members) : []
  return [
    ...writers,
    ...unproven.map((node) => ({ reason: `${node} to show that it has every write`, node })),
  ]
}

/** The nodes whose copy of one of these snapshots could lack writes if it were taken now. */
function unprovenNodes(state: StateView, snapshots: readonly Snapshot[]): readonly string[] {
  return snapshots.flatMap(({ spec, status }) => {
    const volume = state.volumes.get(spec.volume)
    return volume ? unprovenSources(state, volume, status.replicas) : []
  })
}

/** Whether the node has suspended writes for the group. Stays true after it has resumed them. */
function hasSuspendedWrites({ heldMs }: SnapshotMoment, node: string): boolean {
  return heldMs[node] !== undefined
}

/** Whether the node has resumed writes. Only then is its suspension time (`heldMs`) above 0. */
function hasResumedWrites({ heldMs }: SnapshotMoment, node: string): boolean {
  return Boolean(heldMs[node])
}

function failOnNodeLoss(
  draft: Draft,
  snapshot: Snapshot,
  { cause, message, node }: NodeLoss,
): Reaction<Snapshot> {
  dropSnapshots(draft, snapshot)
  const offline = `cannot take the snapshot on ${node}: the node is offline`
  return { action: 'fail', record: snapshot, message: cause === 'offline' ? offline : message }
}

/**
 * Deletes a group of snapshots that can no longer succeed. Returns the snapshot and the failure
 * message, or undefined if the operation continues. A group that suspends writes fails at the first
 * problem, whereas a group of unused volumes gets time to retry.
 */
function failIfImpossible(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  const findFailure = group?.writers.length ? whyInconsistent : whyRetriesTimedOut
  const cause = group && (whyUnproven(draft, group) ?? findFailure(draft, group))
  if (!group || cause === undefined) return undefined

  dropGroup(draft, group)
  return [snapshot, cause]
}

/** The group keeps its volumes from being attached, so it does not wait long for their proof. */
function whyUnproven(
  { stamp, state }: Draft,
  { moment, snapshots }: OpenGroup,
): string | undefined {
  const waitedMs = stamp.now - snapshots[0]!.meta.createdAt
  if (moment.stage !== 'Holding' || waitedMs <= SUSPENDED_TIMEOUT_MS) return undefined

  const [node] = unprovenNodes(state, snapshots)
  return node && `the replica on ${node} is not known to have every write`
}

/**
 * Tells the nodes to take their snapshots, once every writing node has suspended its writes and so
 * has an entry in `heldMs`, and every source is current. Returns the snapshot as the step's result,
 * or undefined until then.
 */
function takeWhenSuspended(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  if (!group?.writers.every((node) => group.moment.heldMs[node] !== undefined)) return undefined
  if (unprovenNodes(draft.state, group.snapshots).length > 0) return undefined

  updateGroup(draft, group, { stage: 'Taking' })
  for (const { node } of replicasOf(group.snapshots)) draft.touchNode(node)
  return [snapshot]
}

/**
 * Tells the writing nodes to resume writes, once all snapshots of the group exist. Returns the
 * snapshot as the step's result; undefined until then, or if no writes were suspended.
 */
function releaseWhenTaken(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  if (!group?.writers.length || !areReady(group.snapshots)) return undefined

  updateGroup(draft, group, { stage: 'Releasing' })
  for (const node of group.writers) draft.touchNode(node)
  return [snapshot]
}

/**
 * Finishes the operation once all snapshots are taken, and every writing node has resumed writes.
 * Returns the snapshot and the success message, or undefined until then.
 */
function finishWhenResumed(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  // A snapshot outside a consistency group is taken alone, and suspends no writes.
  const group = findOpenGroup(draft, snapshot)
  const snapshots = group?.snapshots ?? [snapshot]
  const writers = group?.writers ?? []

  // A node reports how long its writes were suspended only when it has resumed them.
  const suspendedMs = (node: string) => group?.moment.heldMs[node] ?? 0
  if (!areReady(snapshots) || !writers.every((node) => suspendedMs(node) > 0)) return undefined

  if (group) {
    updateGroup(draft, group, { stage: 'Taken', replicasEqual: areReplicasIdentical(draft, group) })
  }

  for (const node of writers) draft.touchNode(node)

  const methods = new Set(replicasOf(snapshots).map(({ method }) => method ?? 'unknown'))
  const suspensions = writers.map(
    (node) => `; writes were suspended for ${suspendedMs(node)} ms on ${node}`,
  )

  return [snapshot, `taken (${[...methods].join(', ')})${suspensions.join('')}`]
}

/** Whether each snapshot of the group is known to be the same on all of its nodes. */
function areReplicasIdentical(draft: Draft, { moment, snapshots }: OpenGroup): boolean {
  return snapshots.every(({ spec }) => {
    const volume = draft.get('volume', spec.volume)
    return volume !== undefined && provesReplicasIdentical(draft.state, volume, moment)
  })
}

function cancelSnapshot(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  dropSnapshots(draft, snapshot)
  return [snapshot]
}

function replicasOf(snapshots: readonly Snapshot[]): readonly SnapshotReplica[] {
  return snapshots.flatMap(({ status }) => status.replicas)
}

function areReady(snapshots: readonly Snapshot[]): boolean {
  return replicasOf(snapshots).every(({ phase }) => phase === 'Ready')
}

/**
 * Whether a lost DRBD connection no longer endangers the group's snapshots. DRBD 8.4 may disconnect
 * in order to resume I/O. That is harmless if all snapshots exist (stage Releasing), and each node
 * that has resumed confirms that the replicas were in sync when it suspended I/O.
 */
function isDisconnectHarmless({ writers, moment }: OpenGroup): boolean {
  const { confirmedNodes = [], heldMs, stage } = moment
  const hasResumed = (node: string): boolean => Boolean(heldMs[node])

  return (
    stage === 'Releasing' &&
    writers.every((node) => !hasResumed(node) || confirmedNodes.includes(node))
  )
}

/** Why the group's snapshots can no longer be point-in-time consistent; undefined if they can. */
function whyInconsistent(draft: Draft, group: OpenGroup): string | undefined {
  const { writers, moment: progress, snapshots } = group

  // A writing node must stay online until it has resumed writes.
  const offlineWriter = writers.find(
    (node) => !hasResumedWrites(progress, node) && !isOnline(draft.state, node),
  )
  if (offlineWriter !== undefined) {
    return `cannot suspend writes on ${offlineWriter}: the node is offline`
  }

  for (const { spec, status } of snapshots) {
    const volume = draft.get('volume', spec.volume)

    // DRBD 8.4 may disconnect in order to resume I/O, after all snapshots have been taken.
    const disconnected = volume && findBrokenLink(volume, status.replicas)
    if (disconnected && !isDisconnectHarmless(group)) {
      return `${disconnected[0]} lost its connection to ${disconnected[1]}: the replicas of ${spec.volume} may differ`
    }
  }

  const unfinished = replicasOf(snapshots).filter(({ phase }) => phase !== 'Ready')
  const failed = unfinished.find(({ phase }) => phase === 'Failed')
  if (failed) return `${failed.node}: ${failed.message}`

  const lost = unfinished.find(({ node }) => !isOnline(draft.state, node))
  if (lost) return `cannot take the snapshot on ${lost.node}: the node is offline`

  // Guests are blocked while writes are suspended, so the whole group has a time limit.
  const startedAt = snapshots[0]!.meta.createdAt
  if (draft.stamp.now - startedAt <= SUSPENDED_TIMEOUT_MS) return undefined

  const slowNode =
    writers.find((node) => !hasSuspendedWrites(progress, node)) ?? unfinished[0]?.node

  return `${slowNode ?? writers.join(', ')} has not answered within ${SUSPENDED_TIMEOUT_MS / 1000} s`
}

/**
 * The two nodes of a broken DRBD connection that endangers a snapshot with these copies, if any. A
 * snapshot on several nodes needs all replicas connected. A snapshot on a single node needs only
 * the connection between that node and the writer.
 */
function findBrokenLink(
  volume: Volume,
  copies: Snapshot['status']['replicas'],
): readonly [string, string] | undefined {
  const disconnected = disconnectedReplicaPair(volume)
  if (!disconnected) return undefined
  return copies.length > 1 ? disconnected : disconnectedFromWriter(volume, copies[0]!.node)
}

/**
 * For a snapshot group of unused volumes, the error of a node that is still failing after the time
 * allowed for retries; otherwise undefined. The time is limited because the volumes cannot be
 * attached meanwhile.
 */
function whyRetriesTimedOut({ stamp }: Draft, { snapshots }: OpenGroup): string | undefined {
  if (stamp.now - snapshots[0]!.meta.createdAt <= NO_WRITER_TIMEOUT_MS) return undefined

  const failed = replicasOf(snapshots).find(({ phase }) => phase === 'Failed')
  return failed && `${failed.node}: ${failed.message}`
}

/** Changes the group's shared progress (`moment`), of which each of its snapshots stores a copy. */
function updateGroup(
  draft: Draft,
  { moment, snapshots }: OpenGroup,
  change: Partial<SnapshotMoment>,
): void {
  const next = { ...moment, ...change }
  for (const snapshot of snapshots) {
    putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, moment: next } })
  }
}

/** Fails the group's operation, deletes its snapshots, and lets writes resume. */
function failGroup(draft: Draft, group: OpenGroup, cause: string): void {
  const subject = `snapshot/${group.moment.snapshots[0]}`
  const operation = draft.state.runningOperation('SnapshotCreate', subject)
  if (operation) endOperation(draft, operation, 'Failed', cause)

  dropGroup(draft, group)
}

/** Deletes a snapshot, and the rest of its consistency group if that is still being taken. */
export function dropSnapshots(draft: Draft, snapshot: Snapshot): void {
  const group = findOpenGroup(draft, snapshot)
  if (group) dropGroup(draft, group)
  else markSnapshotDeleting(draft, snapshot)
}

/** Deletes a snapshot like `dropSnapshots`, and cancels its operation without an event. */
export function abortSnapshot(draft: Draft, snapshot: Snapshot, cause: string): void {
  dropSnapshots(draft, snapshot)
  const operation = runningOperation(draft, 'SnapshotCreate', `snapshot/${snapshot.meta.name}`)
  if (!operation) return

  const ended = finishOperation(operation, 'Cancelled', cause, draft.stamp.now)
  draft.put('operation', operation.meta.name, ended)
}

/** Deletes all snapshots of the group, and sets the stage Releasing, so that writes resume. */
function dropGroup(draft: Draft, { writers, moment, snapshots }: OpenGroup): void {
  const releasing = { ...moment, stage: 'Releasing' as const }
  for (const snapshot of snapshots) {
    markSnapshotDeleting(draft, { ...snapshot, status: { ...snapshot.status, moment: releasing } })
  }

  for (const node of writers) draft.touchNode(node)
}

/** Updates the desired state of the nodes that suspended I/O for an aborted snapshot. */
export function touchSuspendingNodes(draft: Draft, { spec, status }: Snapshot): void {
  // Only an unfinished consistency group (`moment`) can still have writes suspended.
  if (!status.moment || status.moment.stage === 'Taken') return

  const volume = draft.get('volume', spec.volume)
  for (const node of volume ? suspendingNodes(volume, status.moment) : []) draft.touchNode(node)
}

/** The name of the running operation of a snapshot's consistency group, by the snapshot's UID. */
export function consistencyGroupOperation(state: StateView, uid: string): string | undefined {
  const moment = state.snapshots.get(state.nodeIndex.snapshotByUid(uid) ?? '')?.status.moment
  if (!moment || moment.stage === 'Taken') return undefined

  // One operation takes the whole group, and its subject is the group's first snapshot.
  return state.runningOperation('SnapshotCreate', `snapshot/${moment.snapshots[0]}`)?.meta.name
}
