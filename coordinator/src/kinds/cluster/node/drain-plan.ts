/** Plans a drain by running the real move logic on a scratch copy of the cluster state. */

import { KeelsonError } from '@keelson/shared/errors'
import { formatSize, isDiskful, type Move } from '@keelson/shared/model'
import { buildClusterModel, fleetView, simulateSteps } from '../../../placement/index.ts'
import {
  type ClusterState,
  createDraft,
  createTrialState,
  type Draft,
  dataBytesOf,
  poolId,
  type StateView,
  snapshotDataBytes,
  type Write,
} from '../../../state/index.ts'
import type { DrainPlan, Stamp } from '../../common/command.ts'
import { findNode, findPool } from '../../common/lookup.ts'
import { pendingExpendableSnapshots } from '../../storage/replica/busy.ts'
import { followsItsDisks } from '../../storage/replica/offline-move.ts'
import { snapshotsOn } from '../../storage/replica/snapshot-copies.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import {
  volumeSubject,
  withoutAttachment,
  withStatus,
} from '../../storage/replica/volume-record.ts'
import { localVolumesOf, needsDiskMoves, planDiskMoves } from '../../vms/vm/local-disks.ts'
import { asMigrated } from '../../vms/vm/migration.ts'
import { type DrainTarget, summarizeBlockers, workloadsOn } from '../rebalance/drain-target.ts'
import { moveSubjectName } from '../rebalance/next-moves.ts'
import { MAXIMUM_MOVES } from '../rebalance/rebalance.ts'
import { beginMove } from '../rebalance/step.ts'

/** Why unreplicated volumes cannot go offline, by "volume/NAME", as their node reports. */
export type BusyVolumes = Readonly<Record<string, string>>

/**
 * Where everything there would go, and what cannot leave as things are. Each move is decided as it
 * will be when the drain makes it: after those before it, and with nothing new coming. `isEvicted`
 * plans for the time when nothing there uses volumes any more.
 */
export function planDrain(
  state: StateView,
  stamp: Stamp,
  emptied: DrainTarget,
  isEvicted = false,
  busy: BusyVolumes = {},
): DrainPlan {
  return simulateDrain(emptyingTrial(state, emptied, isEvicted), stamp, emptied, busy)
}

/**
 * A trial state that allows no new placements there; FAILED_PRECONDITION if the node is not online.
 */
export function emptyingTrial(
  state: StateView,
  emptied: DrainTarget,
  isEvicted: boolean,
): ClusterState {
  const { node } = emptied
  if (state.nodes.get(node)?.status.phase !== 'Online') {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `node "${node}" is not online, so it cannot be drained`,
      {
        details: [`if it is permanently lost: keelson node delete ${node} --lost`],
      },
    )
  }

  const trial = createTrialState(state)
  const unused = isEvicted ? [...state.nodeIndex.volumesOn(node)].map(unusedOn(state, node)) : []
  trial.apply([asCordoned(state, emptied), ...unused], state.revision)
  return trial
}

/**
 * Why a plan cannot be carried out as it was shown; undefined if it can. What could not leave then
 * stays, also if it could leave by now.
 */
export function whyDrainPlanStale(
  state: StateView,
  stamp: Stamp,
  emptied: DrainTarget,
  { blockers, moves }: DrainPlan,
  isEvicted = false,
): string | undefined {
  const trial = emptyingTrial(state, emptied, isEvicted)
  const things = workloadsOn(trial, emptied)
  const shown = new Set([...moves, ...blockers].map(({ subject }) => subject))
  const takenAlong = moves.flatMap((move) => {
    const vm = move.kind !== 'Replica' && trial.virtualMachines.get(moveSubjectName(move))
    return vm && needsDiskMoves(trial, vm) ? localVolumesOf(trial, vm).map(volumeSubject) : []
  })

  const others = things.filter(
    (subject) =>
      !shown.has(subject) &&
      !takenAlong.includes(subject) &&
      !leavesWithDisks(trial, subject, emptied),
  )
  if (others.length > 0) {
    return `the plan does not include ${summarizeBlockers(others, () => undefined)}`
  }

  for (const move of moves) {
    const { copiedBytes, subject, toNode } = move
    if (!things.includes(subject)) return `${subject} is no longer on the node`

    const bytes = dataOn(trial, subject, emptied.node)
    if (move.kind === 'Replica' && bytes !== copiedBytes) {
      return `${subject} has ${formatSize(bytes)} to copy, not ${formatSize(copiedBytes)}`
    }

    const tried = tryMove(trial, stamp, emptied, move, true)
    if (typeof tried === 'string') return `${subject} cannot move to ${toNode}: ${tried}`
    if (tried.kind !== 'Replica') letGo(trial, tried)
  }

  return undefined
}

/** A volume's state after the node has released it. */
function unusedOn(state: StateView, node: string): (name: string) => Write {
  return (name) => {
    const volume = withoutAttachment(state.volumes.get(name)!, node)
    const replicas = volume.status.replicas.map((one) =>
      one.node === node && one.replication
        ? { ...one, replication: { ...one.replication, role: 'Secondary' } }
        : one,
    )

    return { kind: 'volume', id: name, value: withStatus(volume, { replicas, writers: undefined }) }
  }
}

/** Plans a drain on a trial state in which the target is cordoned, and applies the moves to it. */
export function simulateDrain(
  trial: ClusterState,
  stamp: Stamp,
  emptied: DrainTarget,
  busy: BusyVolumes = {},
): DrainPlan {
  const { node, pool, vmsOnly } = emptied
  // A node drain is planned as one problem; in a pool drain, each volume is placed separately.
  const steps = pool === undefined && !vmsOnly ? [{ type: 'DrainNode', node } as const] : []
  const [played] = simulateSteps(buildClusterModel(fleetView(trial)), steps)
  const planned = new Map(played?.moves.map((move) => [move.subject, move]))
  const moves: Move[] = []
  const blockers: { subject: string; reason: string }[] = []

  /** For each volume, the move of the VM that uses it, which comes first. */
  const users = new Map<string, number>()
  for (const subject of workloadsOn(trial, emptied)) {
    if (hasLeftWithVm(trial, subject, node) || leavesWithDisks(trial, subject, emptied)) continue

    if (moves.length === MAXIMUM_MOVES) {
      blockers.push({
        subject,
        reason: `a drain is limited to ${MAXIMUM_MOVES} moves; drain again for the rest`,
      })
      continue
    }

    const move =
      planned.get(subject) ?? moveWithoutTarget(subject, node, dataOn(trial, subject, node))

    const after = users.get(subject)
    const tried =
      busy[subject] ??
      tryMove(trial, stamp, emptied, { ...move, after: after === undefined ? [] : [after] })
    if (typeof tried === 'string') {
      blockers.push({ subject, reason: tried })
      continue
    }

    const number = moves.push({ ...tried, number: moves.length + 1 })
    if (tried.kind !== 'Replica') {
      for (const name of letGo(trial, tried)) users.set(`volume/${name}`, number)
    }
  }

  const copiedBytes = moves.reduce((sum, move) => sum + move.copiedBytes, 0)
  return { moves, blockers, copiedBytes }
}

/** A held VM with unreplicated disks needs no move of its own: the first disk takes it along. */
function leavesWithDisks(trial: StateView, subject: string, { vmsOnly }: DrainTarget): boolean {
  const vm = subject.startsWith('vm/') && trial.virtualMachines.get(moveSubjectName({ subject }))
  return !!vm && !vmsOnly && followsItsDisks(trial, vm)
}

/** Whether an earlier move of the plan takes the volume along, and leaves no snapshot of it. */
function hasLeftWithVm(trial: StateView, subject: string, node: string): boolean {
  const volume = subject.startsWith('volume/') && trial.volumes.get(moveSubjectName({ subject }))
  if (!volume || volume.status.replicas.some((one) => one.node === node)) return false
  return snapshotsOn(trial, volume, node).length === 0
}

/** Volumes that the node uses only for this VM, and releases once the VM has left. */
function letGo(trial: ClusterState, move: Move): readonly string[] {
  const disks = trial.virtualMachines.get(moveSubjectName(move))?.status.disks ?? []
  const names = disks.flatMap(({ volume }) => {
    const record = trial.volumes.get(volume)
    const others = [...trial.nodeIndex.vmsOf(volume)].filter(
      (name) => trial.virtualMachines.get(name)?.status.node === move.fromNode,
    )

    return record && isUsedOn(record, move.fromNode) && others.length === 0 ? volume : []
  })

  trial.apply(names.map(unusedOn(trial, move.fromNode)), trial.revision)
  return names
}

/** The node or pool as it is during a drain: cordoned. */
export function asCordoned(state: StateView, { node: name, pool }: DrainTarget): Write {
  if (pool !== undefined) {
    const found = findPool(state, pool, name)
    const spec = { ...found.spec, cordoned: true }
    return { kind: 'pool', id: poolId(name, pool), value: { ...found, spec } }
  }

  const node = findNode(state, name)
  const spec = { ...node.spec, schedulable: false }
  return { kind: 'node', id: name, value: { ...node, spec } }
}

/** A move with an open destination, for subjects without data or without a simulated placement. */
export function moveWithoutTarget(subject: string, fromNode: string, copiedBytes: number): Move {
  return {
    number: 0,
    kind: subject.startsWith('vm/') ? 'Migrate' : 'Replica',
    subject,
    fromNode,
    fromPool: '',
    toNode: '',
    toPool: '',
    copiedBytes,
    gain: 0,
    reason: '',
    after: [],
  }
}

/** A volume's bytes on a node; 0 for a VM, a tiebreaker or a diskless client. */
function dataOn(state: StateView, subject: string, node: string): number {
  const volume = subject.startsWith('vm/')
    ? undefined
    : state.volumes.get(moveSubjectName({ subject }))

  const here = volume?.status.replicas.find((replica) => replica.node === node)
  return volume && here && isDiskful(here) ? volume.spec.sizeBytes : 0
}

/**
 * The move with the place that it gets in the trial, where it is made; or why it cannot be. One
 * that is not fixed goes elsewhere if it has to.
 */
function tryMove(
  trial: ClusterState,
  stamp: Stamp,
  emptied: DrainTarget,
  move: Move,
  isFixed = false,
): DrainPlan['moves'][number] | string {
  const volume = move.kind === 'Replica' ? trial.volumes.get(moveSubjectName(move)) : undefined
  if (volume && isUsedOn(volume, move.fromNode)) {
    return `it is in use on ${move.fromNode}; detach it first`
  }

  // These only delay the move, so the plan ignores them.
  for (const id of volume ? pendingExpendableSnapshots(trial, volume.meta.name) : []) {
    trial.apply([{ kind: 'snapshot', id, value: undefined }], trial.revision)
  }

  const draft = createDraft(trial, stamp)

  // The drain only waits for a VM that is already leaving, as after another node's maintenance.
  const vm = move.kind === 'Replica' ? undefined : trial.virtualMachines.get(moveSubjectName(move))
  if (vm?.status.targetNode && vm.status.node === move.fromNode) {
    trial.apply(endsOf(draft, move), trial.revision)
    return { ...move, toNode: vm.status.targetNode }
  }

  const why = beginMove(draft, move, {
    explain: move.toNode === '',
    empties: true,
    takesDisks: !emptied.vmsOnly,
  })
  if (why === undefined) {
    const toNode = placeOf(draft, move)
    const takesDisks = vm && draft.get('virtualMachine', vm.meta.name)?.diskMoves
    const disks = takesDisks ? planDiskMoves(trial, stamp, vm, toNode) : []
    const copiedBytes = disks.reduce(
      (sum, { id }) => sum + dataOn(trial, `volume/${id}`, move.fromNode),
      move.copiedBytes,
    )

    trial.apply([...endsOf(draft, move), ...disks], trial.revision)

    const warning = disks.flatMap((disk) => disk.warning ?? []).join('; ')
    return { ...move, toNode, copiedBytes, ...(warning && { warning }) }
  }

  if (isFixed || move.toNode === '') return why
  return tryMove(trial, stamp, emptied, { ...move, toNode: '', toPool: '' })
}

/** What a move that has begun in the draft leaves when it is over. */
function endsOf(draft: Draft, move: Move): readonly Write[] {
  const name = moveSubjectName(move)
  if (move.kind !== 'Replica') {
    const { diskMoves: _, ...vm } = draft.get('virtualMachine', name)!
    return [{ kind: 'virtualMachine', id: name, value: asMigrated(vm) }]
  }

  const volume = draft.get('volume', name)
  if (!volume) return []

  const { move: made, ...status } = volume.status
  const following = snapshotsOn(draft.state, volume, move.fromNode).filter(({ meta }) =>
    made?.transfer?.snapshotUids.includes(meta.uid),
  )

  const expectedBytes = following.reduce(
    (sum, one) => sum + snapshotDataBytes(one),
    dataBytesOf(volume),
  )

  const replicas = status.replicas
    .filter(({ node }) => node !== made?.fromNode)
    .map((one) =>
      one.node === made?.toNode ? { ...one, phase: 'Ready' as const, expectedBytes } : one,
    )

  const moved: Write = {
    kind: 'volume',
    id: name,
    value: { ...volume, status: { ...status, replicas } },
  }

  const { transfer, transferPool: pool = '' } = made ?? {}
  const snapshots = snapshotsOn(draft.state, volume, move.fromNode).map((snapshot): Write => {
    const { meta, status } = snapshot
    const copies = status.replicas.flatMap((copy) => {
      if (copy.node !== move.fromNode) return copy
      return transfer?.snapshotUids.includes(meta.uid)
        ? { ...copy, node: transfer.target.node, pool }
        : []
    })

    return {
      kind: 'snapshot',
      id: meta.name,
      value: { ...snapshot, status: { ...status, replicas: copies } },
    }
  })

  const heldVms = draft.decision({}).writes.filter(({ kind }) => kind === 'virtualMachine')
  return [moved, ...snapshots, ...heldVms]
}

/** Where a move that has begun in the draft goes. */
function placeOf(draft: Draft, move: Move): string {
  const name = moveSubjectName(move)
  if (move.kind === 'Replica') return draft.get('volume', name)?.status.move?.toNode ?? ''

  const { node, targetNode } = draft.get('virtualMachine', name)!.status
  return targetNode || node
}
