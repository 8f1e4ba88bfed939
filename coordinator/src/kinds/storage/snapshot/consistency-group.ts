/**
 * Takes point-in-time snapshots across several replicas of a volume, or across several volumes.
 *
 *   Holding     every node that uses one of the volumes suspends writes
 *   Taking      every node with data takes its snapshots
 *   Releasing   all snapshots exist; writes resume
 *   Taken       no node resumed writes early, so the snapshots are consistent
 *
 * Writes block from Holding to Releasing, so any problem (a node goes offline, fails, resumes
 * writes by itself or times out) aborts the group and deletes its snapshots. If no volume is in
 * use, the group starts at Taking, ends when the last node has taken its snapshot, and waits a
 * limited time for an offline node.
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
import type { Draft, StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { disconnectedFromWriter, disconnectedReplicaPair } from '../replica/connections.ts'
import { volumeClaim } from '../replica/volume-record.ts'
import { provesReplicasIdentical } from './equality.ts'
import { markSnapshotDeleting, putSnapshot } from './records.ts'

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

/** Nodes that suspend writes to the volume for a snapshot: through DRBD, or by pausing its VM. */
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

/** The snapshot's consistency group, unless it has none or the group has finished. */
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

/** Records a node's report on its suspended I/O. */
export function recordIoSuspension(draft: Draft, node: string, report: ObservedHold): void {
  const first = draft.state.nodeIndex.snapshotByUid(report.uid)
  const group = findOpenGroup(draft, first === undefined ? undefined : draft.get('snapshot', first))
  if (!group?.writers.includes(node)) return

  // A node's entry in `heldMs` is 0 while its writes are suspended, and positive once they resume.
  const { confirmedNodes = [], heldMs, stage } = group.moment
  const hasSuspended = heldMs[node] !== undefined
  if (report.phase === 'Failed') return failGroup(draft, group, `${node}: ${report.message}`)

  if (report.phase === 'Ready' && stage === 'Holding' && !hasSuspended) {
    return updateGroup(draft, group, { heldMs: { ...heldMs, [node]: 0 } })
  }

  if (report.phase !== 'Absent' || heldMs[node] !== 0) return

  if (stage !== 'Releasing') {
    return failGroup(draft, group, `${node} resumed writes before the snapshot was complete`)
  }

  const confirmed = report.confirmed && { confirmedNodes: [...confirmedNodes, node] }
  updateGroup(draft, group, {
    heldMs: { ...heldMs, [node]: Math.max(1, report.heldMs) },
    ...confirmed,
  })
}

/** Without writers, or without a `moment`, a snapshot starts and ends in Taking. */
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

function membersOf(state: StateView, snapshot: Snapshot): readonly Snapshot[] {
  const names = snapshot.status.moment?.snapshots
  return names?.flatMap((name) => state.snapshots.get(name) ?? []) ?? [snapshot]
}

function claimsOf(state: StateView, snapshot: Snapshot): readonly Claim[] {
  const volume = state.volumes.get(snapshot.spec.volume)
  if (!volume || snapshot.status.phase === 'Deleting') return []

  const claim = volumeClaim(
    volume,
    'snapshotting',
    `snapshot "${snapshot.meta.name}" of the volume is being taken`,
  )

  // A guest needs no attachment for an unreplicated disk, and could write between two snapshots.
  const mustExcludeGuests =
    isConsistencyGroupOpen(snapshot) && volume.status.replicas[0]?.drbdNodeId === undefined

  return mustExcludeGuests ? [claim, { ...claim, activity: 'excluding-guests' }] : [claim]
}

function waitingFor(state: StateView, snapshot: Snapshot): readonly Wait[] {
  const { moment, sizeBytes } = snapshot.status
  const members = membersOf(state, snapshot)
  if (!moment || moment.stage === 'Taking') {
    return replicasOf(members)
      .filter(({ phase }) => phase !== 'Ready')
      .map(({ node }) => ({
        reason: `${node} to take the snapshot`,
        node,
        expectedMs: copyTimeMs(sizeBytes / 100),
      }))
  }

  const verb = moment.stage === 'Holding' ? 'suspend' : 'resume'
  const isPending = (node: string): boolean =>
    moment.stage === 'Holding' ? moment.heldMs[node] === undefined : !moment.heldMs[node]

  return members
    .flatMap(({ spec }) => suspendingNodes(state.volumes.get(spec.volume)!, moment))
    .filter(isPending)
    .map((node) => ({ reason: `${node} to ${verb} writes`, node }))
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

function failIfImpossible(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  const findFailure = group?.writers.length ? whyInconsistent : whyRetriesTimedOut
  const cause = group && findFailure(draft, group)
  if (!group || cause === undefined) return undefined

  dropGroup(draft, group)
  return [snapshot, cause]
}

function takeWhenSuspended(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  if (!group?.writers.every((node) => group.moment.heldMs[node] !== undefined)) return undefined

  updateGroup(draft, group, { stage: 'Taking' })
  for (const { node } of replicasOf(group.snapshots)) draft.touchNode(node)
  return [snapshot]
}

function releaseWhenTaken(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  if (!group?.writers.length || !areReady(group.snapshots)) return undefined

  updateGroup(draft, group, { stage: 'Releasing' })
  for (const node of group.writers) draft.touchNode(node)
  return [snapshot]
}

/** Succeeds once all snapshots are taken, and every node has resumed writes when told to. */
function finishWhenResumed(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const group = findOpenGroup(draft, snapshot)
  const { writers, moment, snapshots } = group ?? { writers: [], snapshots: [snapshot] }
  const suspendedMs = (node: string) => moment?.heldMs[node] ?? 0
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
 * Whether a lost connection is harmless because all snapshots exist: DRBD 8.4 may disconnect to
 * resume I/O. Each node that has resumed must have confirmed that the replicas were in sync when it
 * suspended I/O, which older agents do not.
 */
function mayDisconnect({ writers, moment }: OpenGroup): boolean {
  const { confirmedNodes = [], heldMs, stage } = moment
  return (
    stage === 'Releasing' && writers.every((node) => !heldMs[node] || confirmedNodes.includes(node))
  )
}

/** Why the group's snapshots can no longer be point-in-time consistent; undefined if they can. */
function whyInconsistent(draft: Draft, group: OpenGroup): string | undefined {
  const { writers, moment, snapshots } = group
  const offlineWriter = writers.find((node) => !moment.heldMs[node] && !isOnline(draft.state, node))
  if (offlineWriter !== undefined) {
    return `cannot suspend writes on ${offlineWriter}: the node is offline`
  }

  for (const { spec, status } of snapshots) {
    const volume = draft.get('volume', spec.volume)
    // Replicas without a copy of the snapshot do not matter, unless they are written.
    const [first, second] = status.replicas
    const disconnected =
      volume &&
      disconnectedReplicaPair(volume) &&
      (second ? disconnectedReplicaPair(volume) : disconnectedFromWriter(volume, first!.node))
    if (disconnected && !mayDisconnect(group)) {
      return `${disconnected[0]} lost its connection to ${disconnected[1]}: the replicas of ${spec.volume} may differ`
    }
  }

  const unfinished = replicasOf(snapshots).filter(({ phase }) => phase !== 'Ready')
  const failed = unfinished.find(({ phase }) => phase === 'Failed')
  if (failed) return `${failed.node}: ${failed.message}`

  const lost = unfinished.find(({ node }) => !isOnline(draft.state, node))
  if (lost) return `cannot take the snapshot on ${lost.node}: the node is offline`

  const startedAt = snapshots[0]!.meta.createdAt
  if (draft.stamp.now - startedAt <= SUSPENDED_TIMEOUT_MS) return undefined

  const slowNode = writers.find((node) => moment.heldMs[node] === undefined) ?? unfinished[0]?.node
  return `${slowNode ?? writers.join(', ')} has not answered within ${SUSPENDED_TIMEOUT_MS / 1000} s`
}

/** Without writers a node may retry a failed snapshot, but the volumes are blocked meanwhile. */
function whyRetriesTimedOut({ stamp }: Draft, { snapshots }: OpenGroup): string | undefined {
  if (stamp.now - snapshots[0]!.meta.createdAt <= NO_WRITER_TIMEOUT_MS) return undefined

  const failed = replicasOf(snapshots).find(({ phase }) => phase === 'Failed')
  return failed && `${failed.node}: ${failed.message}`
}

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

/** Deletes all snapshots of the group, and tells its nodes to resume writes. */
function dropGroup(draft: Draft, { writers, moment, snapshots }: OpenGroup): void {
  const releasing = { ...moment, stage: 'Releasing' as const }
  for (const snapshot of snapshots) {
    markSnapshotDeleting(draft, { ...snapshot, status: { ...snapshot.status, moment: releasing } })
  }

  for (const node of writers) draft.touchNode(node)
}

/** Updates the desired state of the nodes that suspended I/O for an aborted snapshot. */
export function touchSuspendingNodes(draft: Draft, { spec, status }: Snapshot): void {
  if (!status.moment || status.moment.stage === 'Taken') return

  const volume = draft.get('volume', spec.volume)
  for (const node of volume ? suspendingNodes(volume, status.moment) : []) draft.touchNode(node)
}

/** The name of the running operation of a snapshot's consistency group, by the snapshot's UID. */
export function consistencyGroupOperation(state: StateView, uid: string): string | undefined {
  const moment = state.snapshots.get(state.nodeIndex.snapshotByUid(uid) ?? '')?.status.moment
  if (!moment || moment.stage === 'Taken') return undefined
  return state.runningOperation('SnapshotCreate', `snapshot/${moment.snapshots[0]}`)?.meta.name
}
