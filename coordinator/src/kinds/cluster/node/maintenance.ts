/** Simulates rolling maintenance of several nodes, without changing anything. */

import { isDiskful, type Replica } from '@keelson/shared/model'
import { prepareView } from '../../../placement/index.ts'
import type { ClusterState, StateView } from '../../../state/index.ts'
import type { Stamp } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { type ControlPlane, controlPlaneBlockers } from './control-plane.ts'
import { isEvicted } from './drain.ts'
import { asCordoned, emptyingTrial, simulateDrain } from './drain-plan.ts'
import { estimateDrainTime, median } from './drain-time.ts'
import { whyNotReboot } from './reboot-check.ts'
import { copyState } from './state-copy.ts'

/** What is planned. */
export interface MaintenanceRequest {
  /** Node names in the requested order; NOT_FOUND for an unknown one. */
  readonly nodes: readonly string[]
  /** Nodes are drained and stay empty; otherwise they go down temporarily with their workloads. */
  readonly isDrain: boolean
  /** Maximum number of nodes down at once. */
  readonly maximumAway: number
  /** Without a drain: each node first enters maintenance mode. */
  readonly moveVms?: boolean
  readonly controlPlane?: ControlPlane
}

/** Nodes that have their turn together. */
export interface MaintenanceStep {
  readonly nodes: readonly string[]
  /** What keeps them from it, one sentence each. */
  readonly reasons: readonly string[]
  /** Volumes that have several copies, and one that is up to date meanwhile. */
  readonly exposedVolumes: readonly string[]
  /** Bytes to copy before. */
  readonly copiedBytes: number
  /** As long as such things took lately; undefined when there were none. */
  readonly durationMs?: number
}

/**
 * The steps in their order, one at a time, because each can take a while. Each is judged as things
 * are after the ones before it, in a copy of the state as it was at the first. While that is made,
 * it yields undefined wherever others may have a turn.
 */
export function* planMaintenance(
  state: StateView,
  stamp: Stamp,
  wish: MaintenanceRequest,
): Generator<MaintenanceStep | undefined, void> {
  const nodes = [...new Set(wish.nodes)]
  for (const node of nodes) findNode(state, node)
  const history = { awayMs: absences(state) }
  const trial = yield* copyState(state)
  yield* wish.isDrain
    ? planDrains(trial, stamp, nodes, state)
    : planAbsences(trial, stamp, { ...wish, nodes }, history)
}

/** The reasons against a reboot that would remain after the node has entered maintenance mode. */
export function whyNotRebootInMaintenance(
  state: StateView,
  stamp: Stamp,
  name: string,
): readonly string[] {
  const node = findNode(state, name)
  if (node.status.phase !== 'Online') return whyNotReboot(state, name)

  const emptied = { node: name, vmsOnly: true }
  const trial = emptyingTrial(state, emptied, isEvicted(node))
  const { blockers } = simulateDrain(trial, stamp, emptied)
  if (blockers.length === 0) return whyNotReboot(trial, name)
  return blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)
}

/** How such things went lately; what is not known is undefined. */
interface History {
  /** A node's downtime during a reboot. */
  readonly awayMs: (node: string) => number | undefined
}

/** None of these nodes receives workloads drained from another. */
function* planDrains(
  trial: ClusterState,
  stamp: Stamp,
  nodes: readonly string[],
  before: StateView,
): Generator<MaintenanceStep | undefined, void> {
  const writes = nodes.map((node) => asCordoned(trial, { node }))
  trial.apply(writes, trial.revision)
  yield* prepareView(trial)

  for (const node of nodes) {
    if (trial.nodes.get(node)?.status.phase !== 'Online') {
      yield { ...NOTHING, nodes: [node], reasons: [`${node} is offline, so its state is unknown`] }
      continue
    }

    const { blockers, copiedBytes, moves } = simulateDrain(trial, stamp, { node })
    const reasons = blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)
    const { durationMs, isAssumed } = estimateDrainTime(before, moves, {})
    const known = isAssumed ? {} : { durationMs }
    yield { ...NOTHING, nodes: [node], reasons, copiedBytes, ...known }
  }
}

const NOTHING = { reasons: [], exposedVolumes: [], copiedBytes: 0 } as const

/** As many as may be away go together, as long as that does no harm. */
function* planAbsences(
  trial: ClusterState,
  stamp: Stamp,
  { controlPlane, maximumAway, moveVms, nodes }: MaintenanceRequest,
  history: History,
): Generator<MaintenanceStep, void> {
  const waiting = new Set(nodes)
  while (waiting.size > 0) {
    const together: string[] = []
    let refused: MaintenanceStep | undefined
    for (const node of waiting) {
      if (together.length === maximumAway) break

      const reasons = [
        ...(moveVms ? whyNotRebootInMaintenance(trial, stamp, node) : whyNotReboot(trial, node)),
        ...(controlPlane ? controlPlaneBlockers(trial, controlPlane, node) : []),
      ]
      if (reasons.length > 0) {
        refused ??= { ...NOTHING, nodes: [node], reasons }
        continue
      }

      together.push(node)
      setPhase(trial, node, 'Offline')
    }

    const step = together.length === 0 && refused ? refused : absence(trial, together, history)
    for (const node of together) setPhase(trial, node, 'Online')
    for (const node of step.nodes) waiting.delete(node)
    yield step
  }
}

function setPhase(trial: ClusterState, name: string, phase: 'Online' | 'Offline'): void {
  const node = findNode(trial, name)
  const value = { ...node, status: { ...node.status, phase } }
  trial.apply([{ kind: 'node', id: name, value }], trial.revision)
}

function absence(
  trial: ClusterState,
  nodes: readonly string[],
  { awayMs }: History,
): MaintenanceStep {
  const isThere = ({ node, phase }: Replica) =>
    phase === 'Ready' && trial.nodes.get(node)?.status.phase === 'Online'

  const volumes = new Set(nodes.flatMap((node) => [...trial.nodeIndex.volumesOn(node)]))
  const exposedVolumes = [...volumes].sort().filter((name) => {
    const copies = trial.volumes.get(name)!.status.replicas.filter(isDiskful)
    return copies.length > 1 && copies.filter(isThere).length === 1
  })

  const times = nodes.map(awayMs)
  const known = times.includes(undefined) ? {} : { durationMs: Math.max(...(times as number[])) }
  return { ...NOTHING, nodes, exposedVolumes, ...known }
}

/** A node's downtime in its last reboot, or else the median of other nodes. */
function absences(state: StateView): History['awayMs'] {
  const since = new Map<string, number>()
  const took = new Map<string, number>()
  for (const { reason, subject, time } of state.events.values()) {
    if (reason === 'NodeOffline') since.set(subject, time)

    const left = since.get(subject)
    if (reason === 'NodeRebooted' && left !== undefined) took.set(subject, time - left)

    // The node came back online, so a later reboot is not part of this outage.
    if (reason === 'NodeOnline') since.delete(subject)
  }

  const usual = median([...took.values()])
  return (node) => took.get(`node/${node}`) ?? usual
}
