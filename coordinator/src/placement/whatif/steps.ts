/** Implements each type of what-if step and describes its result. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Flavor,
  type PlacementPolicy,
  type PlacementReport,
  plural,
  type WhatIfStep,
} from '@keelson/shared/model'
import { applyChoice, type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, PlacementChoice } from '../fleet/index.ts'
import {
  assignFailoverNodes,
  domainName,
  evaluateVolumeSurvival,
  survivingDataNodes,
  whyCannotRestart,
} from '../guarantee/index.ts'
import type { CompiledFlavor } from './cluster-model.ts'
import { type DrainLeftovers, simulateNodeDrain } from './drain.ts'
import { findAffectedWorkloads, simulateHealing } from './heal.ts'
import { retryUnplaced, simulateNodeReturn } from './node-return.ts'
import {
  markNodeCordoned,
  markNodeFailed,
  type StepEffects,
  switchClusterModel,
  type WhatIfSimulation,
} from './simulation.ts'

/** A step's result besides its recorded effects. */
export interface StepOutcome {
  /** Describes the step itself. The summary of its effects is appended to this text. */
  readonly headline: string
  readonly report?: PlacementReport
}

/** Simulates one step; raises if it is invalid. */
export function simulateStep(
  simulation: WhatIfSimulation,
  step: WhatIfStep,
  effects: StepEffects,
): StepOutcome {
  switch (step.type) {
    case 'FailNode':
      return failNodes(simulation, [requireNodeRow(simulation, step.node)], step.node, effects)
    case 'FailDomain': {
      const { label, value } = step.domain
      const rows = requireRowsWithLabel(simulation, label, value)
      const description = `${domainName(label, value)} (${plural(rows.length, 'node')})`
      return failNodes(simulation, rows, description, effects)
    }
    case 'ReturnNode':
      // Raises NOT_FOUND for an unknown or removed node.
      requireNodeRow(simulation, step.node)
      simulateNodeReturn(simulation, step.node, effects)
      return { headline: `${step.node} comes back` }
    case 'DrainNode':
      return drainNode(simulation, step.node, effects)
    case 'RemoveNode':
      return removeNode(simulation, step.node, effects)
    case 'AddNodes':
      return addNodes(simulation, step, effects)
    case 'Place':
      return placeFlavor(simulation, step.flavor, step.count)
    case 'SetPolicy':
      return setPolicy(simulation, step.policy)
  }
}

/**
 * A node's index in the fleet. Raises NOT_FOUND if it is unknown, or an earlier step removed it.
 */
function requireNodeRow({ fleet, removed }: WhatIfSimulation, node: string): number {
  const row = fleet.nodeRow(node)
  if (row < 0 || removed[row] === 1) throw new KeelsonError('NOT_FOUND', `node "${node}" not found`)
  return row
}

/** The indexes of the remaining nodes with a label value. Raises NOT_FOUND if there are none. */
function requireRowsWithLabel(
  { fleet, removed }: WhatIfSimulation,
  label: string,
  value: string,
): number[] {
  const rows = fleet.nodes.flatMap(({ labels }, row) =>
    removed[row] !== 1 && labels[label] === value ? [row] : [],
  )
  if (rows.length > 0) return rows
  throw new KeelsonError('NOT_FOUND', `no node has the label ${label}=${value}`)
}

/**
 * Simulates the simultaneous failure of the given nodes, and the recovery of their workloads.
 * Raises FAILED_PRECONDITION if all of them are already down.
 */
function failNodes(
  simulation: WhatIfSimulation,
  nodeRows: readonly number[],
  displayName: string,
  effects: StepEffects,
): StepOutcome {
  const failing = nodeRows.filter((row) => simulation.down[row] !== 1)
  if (failing.length === 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${displayName} has already failed`)
  }

  const failingMask = new Uint8Array(simulation.fleet.nodeCount)
  for (const row of failing) {
    failingMask[row] = 1
    markNodeFailed(simulation, row)
  }

  simulateHealing(simulation, findAffectedWorkloads(simulation, failingMask), effects)
  return { headline: `${displayName} fails` }
}

function drainNode(simulation: WhatIfSimulation, node: string, effects: StepEffects): StepOutcome {
  const row = requireNodeRow(simulation, node)
  if (simulation.down[row] === 1) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has failed: remove or return it`)
  }

  const leftovers = simulateNodeDrain(simulation, row, effects)
  return { headline: `${node} is drained${leftoversText(simulation, leftovers)}` }
}

/**
 * The end of a drain's headline, which says what could not move and why; empty if all moved. For
 * example: ", but 1 VM and 2 replicas find no other node; vm/web: it is pinned to the node".
 */
function leftoversText(simulation: WhatIfSimulation, { vms, volumes }: DrainLeftovers): string {
  const parts = [
    ...(vms.length > 0 ? [plural(vms.length, 'VM')] : []),
    ...(volumes.length > 0 ? [plural(volumes.length, 'replica')] : []),
  ]
  if (parts.length === 0) return ''

  const [firstVm] = vms
  const reasonText = firstVm ? `; vm/${firstVm.name}: ${whyVmStays(simulation, firstVm)}` : ''
  const verb = vms.length + volumes.length === 1 ? 'finds' : 'find'
  return `, but ${parts.join(' and ')} ${verb} no other node${reasonText}`
}

/** Why a VM stays on a draining node. */
function whyVmStays(
  { closed: unavailableNodes, down, fleet, rules }: WhatIfSimulation,
  vm: PlacedVm,
): string {
  if (vm.pinned) return 'it is pinned to the node'

  const mask = rules.vm(vm.name).nodes
  return whyCannotRestart(
    fleet,
    rules,
    { vm, mask, dataNodes: survivingDataNodes(fleet, rules, vm, down) },
    unavailableNodes,
  )
}

/**
 * Simulates removing a node permanently. A node that is still up is drained first. VMs that remain
 * on the node stop, and replicas that remain there are lost.
 */
function removeNode(simulation: WhatIfSimulation, node: string, effects: StepEffects): StepOutcome {
  const row = requireNodeRow(simulation, node)
  const wasAlreadyDown = simulation.down[row] === 1
  const leftovers = wasAlreadyDown
    ? workloadsOn(simulation, row)
    : simulateNodeDrain(simulation, row, effects)

  markNodeCordoned(simulation, row)
  markNodeFailed(simulation, row)
  simulation.removed[row] = 1
  for (const volume of leftovers.volumes) recordReplicaRemoval(simulation, volume, effects)

  for (const vm of leftovers.vms) {
    if (simulation.stopped.has(vm.name)) continue

    simulation.stopped.add(vm.name)
    const reason = whyVmStays(simulation, vm)
    effects.impacts.push({ subject: `vm/${vm.name}`, kind: 'Stops', reason })
  }

  return { headline: `${node} is removed${wasAlreadyDown ? ' after it failed' : ''}` }
}

/** The VMs on a node, and the volumes with a data replica there. */
function workloadsOn(simulation: WhatIfSimulation, node: number): DrainLeftovers {
  const mask = new Uint8Array(simulation.fleet.nodeCount)
  mask[node] = 1

  return findAffectedWorkloads(simulation, mask)
}

/**
 * Records the impact on a volume whose replica is removed with its node: data loss if no up-to-date
 * replica remains, not even on a failed node; otherwise lost redundancy or unavailability.
 */
function recordReplicaRemoval(
  simulation: WhatIfSimulation,
  volume: PlacedVolume,
  effects: StepEffects,
): void {
  const { down, fleet, removed, rules } = simulation
  const copies = rules.copies(volume.name)
  const subject = `volume/${volume.name}`
  const totalReplicas = volume.pools.length

  // A failed node may return, so only removed nodes count toward data loss.
  const isDataLost = evaluateVolumeSurvival(fleet, volume, copies, removed).upToDate === 0
  if (isDataLost) {
    const reason =
      totalReplicas === 1
        ? 'its only replica is removed'
        : `the last of its ${totalReplicas} replicas is removed`

    effects.impacts.push({ subject, kind: 'DataLost', reason })
    return
  }

  const { replicas: replicasLeft, usable } = evaluateVolumeSurvival(fleet, volume, copies, down)
  const reason =
    `${replicasLeft} of ${totalReplicas} replicas are left, ` +
    'and there is no capacity for another'

  effects.impacts.push({ subject, kind: usable ? 'RedundancyLost' : 'Unavailable', reason })
}

/**
 * Simulates adding nodes with generated, unused names, then retries the workloads that did not fit
 * before. `profile` names a hardware profile, or is "like:<node>" to copy an existing node.
 */
function addNodes(
  simulation: WhatIfSimulation,
  { count, labels, profile }: Extract<WhatIfStep, { type: 'AddNodes' }>,
  effects: StepEffects,
): StepOutcome {
  const templateName = profile.replace(/^like:/, '')
  const names = Array.from({ length: count }, () => {
    let name: string
    do name = nextName(simulation, `${templateName}-new`)
    while (simulation.fleet.nodeRow(name) >= 0)
    return name
  })

  switchClusterModel(
    simulation,
    simulation.model.change({ type: 'AddNodes', names, profile, labels }),
  )
  retryUnplaced(simulation, effects)

  const profileText = profile.startsWith('like:') ? `like ${templateName}` : templateName
  const maxListedNames = 4
  const listedNames = names.slice(0, maxListedNames).join(', ')
  const ellipsis = count > maxListedNames ? ', …' : ''
  return { headline: `${plural(count, 'node')} ${profileText} added: ${listedNames}${ellipsis}` }
}

function nextName({ counts }: WhatIfSimulation, prefix: string): string {
  const number = (counts.get(prefix) ?? 0) + 1
  counts.set(prefix, number)
  return `${prefix}-${number}`
}

/**
 * Simulates creating up to `count` VMs or volumes of a flavor, stopping at the first that does not
 * fit. The outcome includes the placement report of the last attempt only.
 */
function placeFlavor(simulation: WhatIfSimulation, flavor: Flavor, count: number): StepOutcome {
  const { fleet, model } = simulation
  const chooser = createChooser(fleet)
  let placedCount = 0
  let report: PlacementReport | undefined
  while (placedCount < count) {
    const compiled = model.compile(flavor, nextName(simulation, flavor.name))
    const choice = choose(chooser, compiled)
    const isLastAttempt = !choice || placedCount === count - 1
    if (isLastAttempt) report = compiled.report(fleet, choice)
    if (!choice) break

    if (compiled.type === 'Machine') {
      applyChoice(fleet, compiled.request, choice)
    } else {
      const { name, sizeBytes } = compiled.request
      // A choice lists the pools of each new volume, and a volume flavor has just one volume.
      const replicaPools = choice.pools[0]!
      fleet.putVolume({ name, sizeBytes, pools: replicaPools, pinned: false })
    }

    placedCount++
  }

  // For example: "5 × small placed", or "3 of 5 × small placed: <why the fourth did not fit>".
  const countText = placedCount === count ? `${placedCount}` : `${placedCount} of ${count}`
  const reasonText = report && !report.placeable ? `: ${report.closestMiss || report.summary}` : ''
  return {
    headline: `${countText} × ${flavor.name} placed${reasonText}`,
    ...(report && { report }),
  }
}

/** Chooses a placement for a VM or volume; null if none exists. A volume gets no VM nodes (-1). */
function choose(chooser: Chooser, compiled: CompiledFlavor): PlacementChoice | null {
  if (!compiled.possible) return null
  if (compiled.type === 'Machine') return chooser.choose(compiled.request)

  const pools = chooser.chooseVolume(compiled.request, compiled.seed)
  return pools && { node: -1, failoverNode: -1, pools: [pools], cost: 0 }
}

/**
 * Simulates replacing a placement policy. If failover capacity must then be reserved, assigns
 * failover nodes to the VMs, and reports how many got a node and how many did not.
 */
function setPolicy(simulation: WhatIfSimulation, policy: PlacementPolicy): StepOutcome {
  switchClusterModel(simulation, simulation.model.change({ type: 'SetPolicy', policy }))

  const { fleet, rules } = simulation
  const scope = policy.scope === 'Cluster' ? 'the cluster' : policy.name
  const reservesFailover = fleet.columns.some(({ reserve }) => reserve)
  const { assigned, impossible } = reservesFailover
    ? assignFailoverNodes(fleet, rules)
    : { assigned: [], impossible: [] }

  for (const { vm, failoverNode } of assigned) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode })

  const parts = [`policy of ${scope} replaced`]
  if (assigned.length > 0) {
    parts.push(`${plural(assigned.length, 'VM gets', 'VMs get')} a failover node`)
  }

  if (impossible.length > 0) parts.push(`${plural(impossible.length, 'VM finds', 'VMs find')} none`)
  return { headline: parts.join(', ') }
}
