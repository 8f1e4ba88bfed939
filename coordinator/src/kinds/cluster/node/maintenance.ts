/** Simulates rolling maintenance of several nodes, without changing anything. */

import { isDiskful, type Replica } from '@keelson/shared/model'
import { prepareView } from '../../../placement/index.ts'
import type { ClusterState, StateView } from '../../../state/index.ts'
import type { Stamp } from '../../common/command.ts'
import { findNode } from '../../common/lookup.ts'
import { type ControlPlane, controlPlaneBlockers } from './control-plane.ts'
import { evictsPodsOnDrain } from './drain.ts'
import { cordonWrite, createDrainTrial, simulateDrain } from './drain-plan.ts'
import { estimateDrainTime, median } from './drain-time.ts'
import { whyNotReboot } from './reboot-check.ts'
import { copyState } from './state-copy.ts'

/** The nodes and options of a rolling maintenance. */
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

/** A batch of nodes that are maintained at the same time. */
export interface MaintenanceStep {
  readonly nodes: readonly string[]
  /** Why the step is blocked, one sentence each. */
  readonly reasons: readonly string[]
  /** Replicated volumes that have only one up-to-date replica online during the step. */
  readonly exposedVolumes: readonly string[]
  /** Bytes to copy before the nodes go down. */
  readonly copiedBytes: number
  /** Estimated from recent moves or reboots; undefined if there were none. */
  readonly durationMs?: number
}

/**
 * Plans a rolling drain or reboot of the requested nodes, by simulating each step after the earlier
 * steps on a copy of the state.
 *
 * Planning can be slow, so the steps are yielded one at a time. A yielded undefined is not a step,
 * only a point at which the caller may let other work run.
 */
export function* planMaintenance(
  state: StateView,
  stamp: Stamp,
  request: MaintenanceRequest,
): Generator<MaintenanceStep | undefined, void> {
  const nodes = [...new Set(request.nodes)]

  // Throws if a node does not exist.
  for (const node of nodes) findNode(state, node)

  const history = { awayMs: rebootDowntimes(state) }
  const trial = yield* copyState(state)

  yield* request.isDrain
    ? planDrains(trial, stamp, nodes, state)
    : planReboots(trial, stamp, { ...request, nodes }, history)
}

/**
 * The reasons against rebooting the node that would remain after maintenance mode has moved its VMs
 * away. The moves are simulated. If some VMs cannot move, those are returned as the reasons.
 */
export function whyNotRebootInMaintenance(
  state: StateView,
  stamp: Stamp,
  name: string,
): readonly string[] {
  const node = findNode(state, name)
  if (node.status.phase !== 'Online') return whyNotReboot(state, name)

  const source = { node: name, vmsOnly: true }
  const trial = createDrainTrial(state, source, evictsPodsOnDrain(node))
  const { blockers } = simulateDrain(trial, stamp, source)
  if (blockers.length === 0) return whyNotReboot(trial, name)
  return blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)
}

/** Durations taken from past events; undefined if not known. */
interface History {
  /** A node's downtime during a reboot. */
  readonly awayMs: (node: string) => number | undefined
}

/**
 * Simulates draining the nodes one after another on the scratch state `trial`, and yields one step
 * per node. Yields undefined where the caller may let other work run. Durations are estimated from
 * the past moves in `liveState`.
 */
function* planDrains(
  trial: ClusterState,
  stamp: Stamp,
  nodes: readonly string[],
  liveState: StateView,
): Generator<MaintenanceStep | undefined, void> {
  // Cordon all nodes first, so that no workload moves to a node that is drained later.
  const cordons = nodes.map((node) => cordonWrite(trial, { node }))
  trial.apply(cordons, trial.revision)
  yield* prepareView(trial)

  for (const node of nodes) {
    if (trial.nodes.get(node)?.status.phase !== 'Online') {
      yield {
        ...EMPTY_STEP,
        nodes: [node],
        reasons: [`${node} is offline, so its state is unknown`],
      }
      continue
    }

    const { blockers, copiedBytes, moves } = simulateDrain(trial, stamp, { node })
    const reasons = blockers.map(({ reason, subject }) => `${subject} cannot be moved: ${reason}`)

    // Omit a duration that rests on an assumed speed instead of on recent moves.
    const defaultLimits = {}
    const { durationMs, isAssumed } = estimateDrainTime(liveState, moves, defaultLimits)
    yield { ...EMPTY_STEP, nodes: [node], reasons, copiedBytes, ...(!isAssumed && { durationMs }) }
  }
}

const EMPTY_STEP = { reasons: [], exposedVolumes: [], copiedBytes: 0 } as const

/**
 * Groups the nodes into batches of up to `maximumAway` that can safely be down together, and yields
 * one step per batch. A node that cannot reboot even alone gets a step of its own, with the
 * reasons.
 */
function* planReboots(
  trial: ClusterState,
  stamp: Stamp,
  { controlPlane, maximumAway: maxBatchSize, moveVms, nodes }: MaintenanceRequest,
  history: History,
): Generator<MaintenanceStep, void> {
  const remaining = new Set(nodes)
  while (remaining.size > 0) {
    const batch: string[] = []
    let firstBlockedStep: MaintenanceStep | undefined
    for (const node of remaining) {
      if (batch.length === maxBatchSize) break

      const reasons = [
        ...(moveVms ? whyNotRebootInMaintenance(trial, stamp, node) : whyNotReboot(trial, node)),
        ...(controlPlane ? controlPlaneBlockers(trial, controlPlane, node) : []),
      ]
      if (reasons.length > 0) {
        firstBlockedStep ??= { ...EMPTY_STEP, nodes: [node], reasons }
        continue
      }

      // Take the node offline in the scratch state, so that the next node is checked without it.
      batch.push(node)
      setPhase(trial, node, 'Offline')
    }

    // If no node could join the batch, report the first blocked node, so that the loop advances.
    const step =
      batch.length === 0 && firstBlockedStep ? firstBlockedStep : rebootStep(trial, batch, history)

    for (const node of batch) setPhase(trial, node, 'Online')
    for (const node of step.nodes) remaining.delete(node)
    yield step
  }
}

function setPhase(trial: ClusterState, name: string, phase: 'Online' | 'Offline'): void {
  const node = findNode(trial, name)
  const value = { ...node, status: { ...node.status, phase } }
  trial.apply([{ kind: 'node', id: name, value }], trial.revision)
}

/**
 * Describes the reboot of a batch of nodes, which must already be Offline in the scratch state
 * `trial`. `exposedVolumes` are the replicated volumes that are down to one available replica.
 */
function rebootStep(
  trial: ClusterState,
  nodes: readonly string[],
  { awayMs: downtimeMsOf }: History,
): MaintenanceStep {
  const isAvailable = ({ node, phase }: Replica) =>
    phase === 'Ready' && trial.nodes.get(node)?.status.phase === 'Online'

  const volumes = new Set(nodes.flatMap((node) => [...trial.nodeIndex.volumesOn(node)]))
  const exposedVolumes = [...volumes].sort().filter((name) => {
    const diskful = trial.volumes.get(name)!.status.replicas.filter(isDiskful)
    return diskful.length > 1 && diskful.filter(isAvailable).length === 1
  })

  // The step lasts as long as its slowest node. If any downtime is unknown, there is no estimate.
  const downtimes = nodes.map(downtimeMsOf)
  const estimate = downtimes.includes(undefined)
    ? {}
    : { durationMs: Math.max(...(downtimes as number[])) }

  return { ...EMPTY_STEP, nodes, exposedVolumes, ...estimate }
}

/**
 * Reads past reboots from the event log, and returns a function that estimates a node's downtime in
 * milliseconds: that of its last reboot, or else the median of the other nodes.
 */
function rebootDowntimes(state: StateView): History['awayMs'] {
  const offlineSince = new Map<string, number>()
  const downtimeMs = new Map<string, number>()
  for (const { reason, subject, time } of state.events.values()) {
    if (reason === 'NodeOffline') offlineSince.set(subject, time)

    const wentOfflineAt = offlineSince.get(subject)
    if (reason === 'NodeRebooted' && wentOfflineAt !== undefined) {
      downtimeMs.set(subject, time - wentOfflineAt)
    }

    // The node came back online, so a later reboot is not part of this outage.
    if (reason === 'NodeOnline') offlineSince.delete(subject)
  }

  const medianMs = median([...downtimeMs.values()])
  return (node) => downtimeMs.get(`node/${node}`) ?? medianMs
}
