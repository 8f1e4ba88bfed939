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
/** A moment with writes held back that is not over by then is given up. */
const MOMENT_TIMEOUT_MS = 3 * IO_SUSPEND_LEASE_MS

/** How long a snapshot without writers waits for a node that is offline or keeps failing. */
const QUIET_TIMEOUT_MS = 600_000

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

/** A moment with what belongs to it. */
interface Taking {
  readonly moment: SnapshotMoment
  readonly snapshots: readonly Snapshot[]
  /** Nodes that must suspend writes. */
  readonly holders: readonly string[]
}

/** The open moment that the snapshot is part of. */
function openMoment(draft: Draft, snapshot: Snapshot | undefined): Taking | undefined {
  const moment = snapshot?.status.moment
  if (!snapshot || !moment || !isConsistencyGroupOpen(snapshot)) return undefined

  const snapshots = moment.snapshots.map((name) => {
    const member = draft.get('snapshot', name)
    assert(member, `snapshot ${name} of an open moment`)
    return member
  })

  const holders = snapshots.flatMap(({ spec }) => {
    const volume = draft.get('volume', spec.volume)
    return volume ? suspendingNodes(volume, moment) : []
  })

  return { moment, snapshots, holders: [...new Set(holders)] }
}

/** Records a node's report on its suspended I/O. */
export function recordIoSuspension(draft: Draft, node: string, item: ObservedHold): void {
  const first = draft.state.nodeIndex.snapshotByUid(item.uid)
  const taking = openMoment(draft, first === undefined ? undefined : draft.get('snapshot', first))
  if (!taking?.holders.includes(node)) return

  const { confirmedNodes = [], heldMs, stage } = taking.moment
  const held = heldMs[node] !== undefined
  if (item.phase === 'Failed') return giveUpMoment(draft, taking, `${node}: ${item.message}`)

  if (item.phase === 'Ready' && stage === 'Holding' && !held) {
    return putMoment(draft, taking, { heldMs: { ...heldMs, [node]: 0 } })
  }

  if (item.phase !== 'Absent' || heldMs[node] !== 0) return

  if (stage !== 'Releasing') {
    return giveUpMoment(draft, taking, `${node} resumed writes before the snapshot was complete`)
  }

  const confirmed = item.confirmed && { confirmedNodes: [...confirmedNodes, node] }
  putMoment(draft, taking, {
    heldMs: { ...heldMs, [node]: Math.max(1, item.heldMs) },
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
    Holding: { Failed: isSpoilt, Taking: allHold, Releasing: externalStep, Cancelled: drop },
    Taking: { Failed: isSpoilt, Releasing: allTaken, Succeeded: isOver, Cancelled: drop },
    Releasing: { Failed: isSpoilt, Succeeded: isOver, Cancelled: drop },
    Taken: {},
  },
  claims: (snapshot, state) => membersOf(state, snapshot).flatMap((one) => claimsOf(state, one)),
  waitingFor,
  onNodeLost: {
    Holding: failWithNode,
    Taking: failWithNode,
    Releasing: failWithNode,
    Taken: keepWaiting,
  },
  nodeTimeoutMs: () => QUIET_TIMEOUT_MS,
  blocksWorkload: true,
  onPreempted(draft, snapshot) {
    dropSnapshots(draft, snapshot)
    return snapshot
  },
}

function membersOf(state: StateView, snapshot: Snapshot): readonly Snapshot[] {
  return (
    snapshot.status.moment?.snapshots.flatMap((name) => state.snapshots.get(name) ?? []) ?? [
      snapshot,
    ]
  )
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
  const isExposed =
    isConsistencyGroupOpen(snapshot) && volume.status.replicas[0]?.drbdNodeId === undefined

  return isExposed ? [claim, { ...claim, activity: 'excluding-guests' }] : [claim]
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
  return members
    .flatMap(({ spec }) => suspendingNodes(state.volumes.get(spec.volume)!, moment))
    .filter((node) => !moment.heldMs[node])
    .map((node) => ({ reason: `${node} to ${verb} writes`, node }))
}

function failWithNode(
  draft: Draft,
  snapshot: Snapshot,
  { cause, message, node }: NodeLoss,
): Reaction<Snapshot> {
  dropSnapshots(draft, snapshot)
  const offline = `cannot take the snapshot on ${node}: the node is offline`
  return { action: 'fail', record: snapshot, message: cause === 'offline' ? offline : message }
}

function isSpoilt(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const taking = openMoment(draft, snapshot)
  const judge = taking?.holders.length ? whyNotOneMoment : whyNotWaiting
  const why = taking && judge(draft, taking)
  if (!taking || why === undefined) return undefined

  dropMoment(draft, taking)
  return [snapshot, why]
}

function allHold(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const taking = openMoment(draft, snapshot)
  if (!taking?.holders.every((node) => taking.moment.heldMs[node] !== undefined)) return undefined

  putMoment(draft, taking, { stage: 'Taking' })
  for (const { node } of replicasOf(taking.snapshots)) draft.touchNode(node)
  return [snapshot]
}

function allTaken(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const taking = openMoment(draft, snapshot)
  if (!taking?.holders.length || !areReady(taking.snapshots)) return undefined

  putMoment(draft, taking, { stage: 'Releasing' })
  for (const node of taking.holders) draft.touchNode(node)
  return [snapshot]
}

/** All snapshots are taken, and no node resumed writes before it was told to. */
function isOver(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
  const taking = openMoment(draft, snapshot)
  const { holders, moment, snapshots } = taking ?? { holders: [], snapshots: [snapshot] }
  const waitedMs = (node: string) => moment?.heldMs[node] ?? 0
  if (!areReady(snapshots) || !holders.every((node) => waitedMs(node) > 0)) return undefined
  if (taking) putMoment(draft, taking, { stage: 'Taken', replicasEqual: areEqual(draft, taking) })

  for (const node of holders) draft.touchNode(node)
  const methods = new Set(replicasOf(snapshots).map(({ method }) => method ?? 'unknown'))
  const waited = holders.map(
    (node) => `; writes were suspended for ${waitedMs(node)} ms on ${node}`,
  )

  return [snapshot, `taken (${[...methods].join(', ')})${waited.join('')}`]
}

function areEqual(draft: Draft, { moment, snapshots }: Taking): boolean {
  return snapshots.every(({ spec }) => {
    const volume = draft.get('volume', spec.volume)
    return volume !== undefined && provesReplicasIdentical(draft.state, volume, moment)
  })
}

function drop(draft: Draft, snapshot: Snapshot): StepResult<Snapshot> {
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
 * All snapshots exist, and DRBD 8.4 may disconnect to resume I/O. Older agents do not confirm that
 * the replicas were in sync when they suspended it.
 */
function mayDisconnect({ holders, moment }: Taking): boolean {
  const { confirmedNodes = [], heldMs, stage } = moment
  return (
    stage === 'Releasing' && holders.every((node) => !heldMs[node] || confirmedNodes.includes(node))
  )
}

/** Why what is taken cannot be of one moment any more; undefined while it can. */
function whyNotOneMoment(draft: Draft, taking: Taking): string | undefined {
  const { holders, moment, snapshots } = taking
  const lostHolder = holders.find((node) => !moment.heldMs[node] && !isOnline(draft.state, node))
  if (lostHolder !== undefined) return `cannot suspend writes on ${lostHolder}: the node is offline`

  for (const { spec, status } of snapshots) {
    const volume = draft.get('volume', spec.volume)
    // Replicas without a copy of the snapshot do not matter, unless they are written.
    const [first, second] = status.replicas
    const parted =
      volume &&
      disconnectedReplicaPair(volume) &&
      (second ? disconnectedReplicaPair(volume) : disconnectedFromWriter(volume, first!.node))
    if (parted && !mayDisconnect(taking)) {
      return `${parted[0]} lost its connection to ${parted[1]}: the replicas of ${spec.volume} may differ`
    }
  }

  const open = replicasOf(snapshots).filter(({ phase }) => phase !== 'Ready')
  const failed = open.find(({ phase }) => phase === 'Failed')
  if (failed) return `${failed.node}: ${failed.message}`

  const lost = open.find(({ node }) => !isOnline(draft.state, node))
  if (lost) return `cannot take the snapshot on ${lost.node}: the node is offline`

  const begunAt = snapshots[0]!.meta.createdAt
  if (draft.stamp.now - begunAt <= MOMENT_TIMEOUT_MS) return undefined

  const slow = holders.find((node) => moment.heldMs[node] === undefined) ?? open[0]?.node
  return `${slow ?? holders.join(', ')} has not answered within ${MOMENT_TIMEOUT_MS / 1000} s`
}

/** Without writers a node may retry a failed snapshot, but the volumes are blocked meanwhile. */
function whyNotWaiting({ stamp }: Draft, { snapshots }: Taking): string | undefined {
  if (stamp.now - snapshots[0]!.meta.createdAt <= QUIET_TIMEOUT_MS) return undefined

  const failed = replicasOf(snapshots).find(({ phase }) => phase === 'Failed')
  return failed && `${failed.node}: ${failed.message}`
}

function putMoment(
  draft: Draft,
  { moment, snapshots }: Taking,
  change: Partial<SnapshotMoment>,
): void {
  const next = { ...moment, ...change }
  for (const snapshot of snapshots) {
    putSnapshot(draft, { ...snapshot, status: { ...snapshot.status, moment: next } })
  }
}

function giveUpMoment(draft: Draft, taking: Taking, why: string): void {
  const subject = `snapshot/${taking.moment.snapshots[0]}`
  const operation = draft.state.runningOperation('SnapshotCreate', subject)
  if (operation) endOperation(draft, operation, 'Failed', why)

  dropMoment(draft, taking)
}

/** Deletes a snapshot, and the rest of its consistency group if that is still being taken. */
export function dropSnapshots(draft: Draft, snapshot: Snapshot): void {
  const taking = openMoment(draft, snapshot)
  if (taking) dropMoment(draft, taking)
  else markSnapshotDeleting(draft, snapshot)
}

/** Also ends the operation that takes it, without an event. */
export function abortSnapshot(draft: Draft, snapshot: Snapshot, why: string): void {
  dropSnapshots(draft, snapshot)
  const taking = runningOperation(draft, 'SnapshotCreate', `snapshot/${snapshot.meta.name}`)
  if (!taking) return

  const ended = finishOperation(taking, 'Cancelled', why, draft.stamp.now)
  draft.put('operation', taking.meta.name, ended)
}

/** Everything goes, and writes go on. */
function dropMoment(draft: Draft, { holders, moment, snapshots }: Taking): void {
  const status = { moment: { ...moment, stage: 'Releasing' as const } }
  for (const snapshot of snapshots) {
    markSnapshotDeleting(draft, { ...snapshot, status: { ...snapshot.status, ...status } })
  }

  for (const node of holders) draft.touchNode(node)
}

/** Updates the desired state of the nodes that suspended I/O for an aborted snapshot. */
export function touchSuspendingNodes(draft: Draft, { spec, status }: Snapshot): void {
  if (!status.moment || status.moment.stage === 'Taken') return

  const volume = draft.get('volume', spec.volume)
  for (const node of volume ? suspendingNodes(volume, status.moment) : []) draft.touchNode(node)
}

/** The operation that takes the snapshot of that uid together with others; undefined if over. */
export function consistencyGroupOperation(state: StateView, uid: string): string | undefined {
  const moment = state.snapshots.get(state.nodeIndex.snapshotByUid(uid) ?? '')?.status.moment
  if (!moment || moment.stage === 'Taken') return undefined
  return state.runningOperation('SnapshotCreate', `snapshot/${moment.snapshots[0]}`)?.meta.name
}
