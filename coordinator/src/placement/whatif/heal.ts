/** Simulates recovery from a failure: restarts VMs elsewhere and rebuilds replicas. */
import type { Impact, Shortage } from '@keelson/shared/model'
import { type Chooser, createChooser } from '../choose/index.ts'
import type { PlacedVm, PlacedVolume, VmRequest } from '../fleet/index.ts'
import {
  bestFailoverNode,
  capacityAfterLoss,
  computeShortages,
  countedColumns,
  type DisplacedVm,
  describeVmNeeds,
  describeVolumeLoss,
  evaluateVolumeSurvival,
  findFailoverCapacity,
  maskAllows,
  nodesWithData,
  repackVms,
  survivingDataNodes,
  tiebreakerVolumesOn,
  vmResourceNeeds,
  whyCannotRestart,
} from '../guarantee/index.ts'
import { rebuildReplicas } from './rebuild-replicas.ts'
import {
  addMove,
  addShortages,
  rememberOriginalPlacement,
  type StepEffects,
  type WhatIfSimulation,
} from './simulation.ts'

/** What a change concerns. */
export interface AffectedWorkloads {
  /** VMs that need a node. */
  readonly vms: readonly PlacedVm[]
  /** Volumes with a replica or tiebreaker on a node that is down. */
  readonly volumes: readonly PlacedVolume[]
}

/** Everything that stands on nodes of the mask. */
export function findAffectedWorkloads(
  { fleet, rules }: WhatIfSimulation,
  nodes: Uint8Array,
): AffectedWorkloads {
  const vms: PlacedVm[] = []
  const volumes: PlacedVolume[] = []
  for (const vm of fleet.vms.values()) {
    if (nodes[vm.node] === 1) vms.push(vm)
  }

  const witnessed = new Set<PlacedVolume>()
  for (const [node, wanted] of nodes.entries()) {
    if (wanted === 1) {
      for (const volume of tiebreakerVolumesOn(fleet, rules, node)) witnessed.add(volume)
    }
  }

  for (const volume of fleet.volumes.values()) {
    const data = volume.pools.some((pool) => nodes[fleet.poolNode[pool]!] === 1)
    if (data || witnessed.has(volume)) volumes.push(volume)
  }

  return { vms, volumes }
}

/** Restarts VMs and rebuilds replicas, as far as capacity allows. */
export function simulateHealing(
  play: WhatIfSimulation,
  affected: AffectedWorkloads,
  notes: StepEffects,
): void {
  const lost = unusableOf(play, affected.volumes)
  for (const { impact } of lost.values()) notes.impacts.push(impact)
  restartAll(play, affected.vms, lost, notes)
  stopUsersOf(play, lost, notes)
  reassignFailoverNodes(play)
  rebuildReplicas(play, affected.volumes, lost, notes)
}

type Unusable = ReadonlyMap<string, { readonly volume: PlacedVolume; readonly impact: Impact }>

function unusableOf(
  { down, fleet, removed, revoted, rules }: WhatIfSimulation,
  volumes: readonly PlacedVolume[],
) {
  const lost = new Map<string, { readonly volume: PlacedVolume; readonly impact: Impact }>()
  for (const volume of volumes) {
    const rule = rules.votes(volume.name)
    const survival = evaluateVolumeSurvival(fleet, volume, rule, down)
    if (survival.usable) {
      if (rule.tiebreakers.some((node) => down[node] === 1)) revoted.add(volume.name)
      continue
    }

    const forGood = evaluateVolumeSurvival(fleet, volume, rule, removed).upToDate === 0
    const impact: Impact = {
      subject: `volume/${volume.name}`,
      kind: forGood ? 'DataLost' : 'Unavailable',
      reason: describeVolumeLoss(volume, survival),
    }

    lost.set(volume.name, { volume, impact })
  }

  return lost
}

/** Starts the VMs that fit somewhere, high-priority and large ones first. */
function restartAll(
  play: WhatIfSimulation,
  vms: readonly PlacedVm[],
  lost: Unusable,
  notes: StepEffects,
): void {
  const able: DisplacedVm[] = []
  for (const homeless of inOrder(play, vms, countedColumns(play.fleet))) {
    const { vm } = homeless
    const volume = vm.volumes.find((name) => lost.has(name))
    if (volume !== undefined) {
      stop(play, vm, `it needs volume/${volume}, which is not usable`, notes)
    } else if (vm.pinned) {
      stop(play, vm, 'it is pinned to its node', notes)
    } else {
      able.push(homeless)
    }
  }

  const { left, places, shortages } = planRestarts(play, able)
  for (const { node, vm, why } of places) restart(play, vm, node, why, notes)

  for (const one of left) {
    stop(play, one.vm, whyCannotRestart(play.fleet, play.rules, one, play.down), notes)
  }

  addShortages(notes, shortages)
}

interface Restart {
  readonly vm: PlacedVm
  readonly node: number
  readonly why: string
}

interface RestartPlan {
  readonly places: readonly Restart[]
  readonly left: readonly DisplacedVm[]
  readonly shortages: readonly Shortage[]
}

/**
 * Finds nodes: first the failover nodes, then the best under all rules, then any with capacity,
 * because running matters more than reserving for another failure. If a VM is left over, all are
 * repacked as tightly as possible. The fleet is restored afterward.
 */
function planRestarts(play: WhatIfSimulation, able: readonly DisplacedVm[]): RestartPlan {
  const { down, fleet } = play
  const columns = countedColumns(fleet)
  const places: Restart[] = []

  const go = ({ vm }: DisplacedVm, node: number, why: string) => {
    places.push({ vm, node, why })
    fleet.putVm({ ...vm, node, failoverNode: -1 })
  }

  const waiting = able.filter((one) => {
    const fits = standbyFits(play, one, columns)
    if (fits) go(one, one.vm.failoverNode, 'its reserved failover node')
    return !fits
  })

  const chooser = createChooser(fleet)
  const without = waiting.filter((one) => {
    const node = chooseNode(play, chooser, one)
    if (node >= 0) go(one, node, 'which has the most free capacity')
    return node < 0
  })

  const room = capacityAfterLoss(fleet, down, columns)
  const { nodes, left } = repackVms(room, without)
  for (const one of without) {
    const node = nodes.get(one.vm.name)
    if (node !== undefined) go(one, node, KEPT_FOR_OTHERS)
  }

  for (const { vm } of places) fleet.putVm(vm)
  if (left.length === 0) return { places, left, shortages: [] }

  const tight = findFailoverCapacity(fleet, able, down)
  if (tight.refit.left.length >= left.length) {
    return { places, left, shortages: computeShortages(fleet, room, left, '') }
  }

  const anew = able.flatMap(({ vm }): Restart[] => {
    const node = tight.refit.nodes.get(vm.name)
    return node === undefined ? [] : [{ vm, node, why: KEPT_FOR_OTHERS }]
  })

  const shortages = tight.room ? computeShortages(fleet, tight.room, tight.refit.left, '') : []
  return { places: anew, left: tight.refit.left, shortages }
}

const KEPT_FOR_OTHERS = 'using capacity reserved for other VMs'

function inOrder(
  { down, fleet, rules }: WhatIfSimulation,
  vms: readonly PlacedVm[],
  columns: readonly number[],
): DisplacedVm[] {
  return vms
    .map((vm) => {
      const { nodes: mask, priority } = rules.vm(vm.name)
      const near = survivingDataNodes(fleet, rules, vm, down)
      return { vm, needs: vmResourceNeeds(vm, columns), near, mask, priority }
    })
    .sort((a, b) => b.priority - a.priority || b.needs[0]! - a.needs[0]!)
}

function standbyFits(
  { down, fleet }: WhatIfSimulation,
  { vm: { failoverNode }, mask, near, needs }: DisplacedVm,
  columns: readonly number[],
): boolean {
  if (failoverNode < 0 || down[failoverNode] === 1 || !maskAllows(mask, failoverNode)) return false
  if (near && !near.includes(failoverNode)) return false
  return needs.every((need, index) => {
    const { capacity, used } = fleet.columns[columns[index]!]!
    return used[failoverNode]! + need <= capacity[failoverNode]!
  })
}

/** A node that satisfies every rule without using other VMs' failover capacity. */
function chooseNode(
  play: WhatIfSimulation,
  chooser: Chooser,
  { vm, mask, near }: DisplacedVm,
): number {
  const choice = chooser.choose(
    vmPlacementRequest(play, vm, near ? maskOf(play, near, mask) : mask),
  )

  return choice ? choice.node : -1
}

/** A VM that has its volumes already, as a request for a node. */
export function vmPlacementRequest(
  { down, fleet, rules }: WhatIfSimulation,
  { amounts, name, volumes }: PlacedVm,
  nodes: Uint8Array | undefined,
): VmRequest {
  const { locality } = rules.vm(name)
  const attached = volumes.flatMap((volume) => {
    const placed = fleet.volumes.get(volume)
    return placed ? [nodesWithData(fleet, placed, rules.votes(volume), down)] : []
  })

  return {
    name,
    amounts,
    nodes,
    volumes: [],
    attached,
    locality,
    failoverMode: 'None',
    seed: 0,
    numa: undefined,
    preference: undefined,
  }
}

function maskOf(
  { fleet }: WhatIfSimulation,
  rows: readonly number[],
  mask: Uint8Array | undefined,
) {
  const near = new Uint8Array(fleet.nodeCount)
  for (const row of rows) {
    if (maskAllows(mask, row)) near[row] = 1
  }

  return near
}

function restart(
  play: WhatIfSimulation,
  vm: PlacedVm,
  node: number,
  why: string,
  notes: StepEffects,
): void {
  const { fleet, vmsBefore, stopped } = play
  const { name: from } = fleet.nodes[vm.node]!
  const { name: to } = fleet.nodes[node]!
  rememberOriginalPlacement(vmsBefore, vm)
  stopped.delete(vm.name)
  fleet.putVm({ ...vm, node, failoverNode: -1 })

  const subject = `vm/${vm.name}`
  notes.impacts.push({ subject, kind: 'Restarts', reason: `it restarts on ${to}, ${why}` })
  addMove(notes, {
    kind: 'Restart',
    subject,
    fromNode: from,
    toNode: to,
    reason: `${from} is lost; ${to} takes ${describeVmNeeds(fleet, vm)}`,
  })
}

function stop(play: WhatIfSimulation, vm: PlacedVm, reason: string, notes: StepEffects): void {
  if (play.stopped.has(vm.name)) return

  play.stopped.add(vm.name)
  notes.impacts.push({ subject: `vm/${vm.name}`, kind: 'Stops', reason })
}

/** VMs on other nodes also stop when one of their volumes is unusable. */
function stopUsersOf(play: WhatIfSimulation, lost: Unusable, notes: StepEffects): void {
  if (lost.size === 0) return

  for (const vm of play.fleet.vms.values()) {
    const volume = vm.volumes.find((name) => lost.has(name))
    if (volume !== undefined) {
      stop(play, vm, `it needs volume/${volume}, which is not usable`, notes)
    }
  }
}

/** Finds standbys for VMs that lost theirs, or used them up. */
export function reassignFailoverNodes(play: WhatIfSimulation): void {
  const { closed, down, fleet, vmsBefore, rules } = play
  if (!fleet.columns.some(({ reserve }) => reserve)) return

  const hasLost = ({ name, failoverNode }: PlacedVm) =>
    failoverNode >= 0 ? closed[failoverNode] === 1 : vmsBefore.has(name)

  for (const vm of fleet.vms.byName(hasLost)) {
    const { node, name, pinned } = vm
    if (pinned || down[node] === 1 || rules.vm(name).failoverMode === 'None') continue

    rememberOriginalPlacement(vmsBefore, vm)

    const bare = { ...vm, failoverNode: -1 }
    fleet.putVm(bare)

    const found = bestFailoverNode(fleet, rules, bare, closed)
    if (found >= 0) fleet.putVm({ ...bare, failoverNode: found })
  }
}
