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
  /** What happened, without what follows from the notes; empty says nothing more. */
  readonly headline: string
  readonly report?: PlacementReport
}

/** Simulates one step; raises if it is invalid. */
export function simulateStep(
  play: WhatIfSimulation,
  step: WhatIfStep,
  notes: StepEffects,
): StepOutcome {
  switch (step.type) {
    case 'FailNode':
      return failNodes(play, [rowOf(play, step.node)], step.node, notes)
    case 'FailDomain': {
      const { label, value } = step.domain
      const rows = rowsWith(play, label, value)
      return failNodes(
        play,
        rows,
        `${domainName(label, value)} (${plural(rows.length, 'node')})`,
        notes,
      )
    }
    case 'ReturnNode':
      rowOf(play, step.node)
      simulateNodeReturn(play, step.node, notes)
      return { headline: `${step.node} comes back` }
    case 'DrainNode':
      return drain(play, step.node, notes)
    case 'RemoveNode':
      return remove(play, step.node, notes)
    case 'AddNodes':
      return addNodes(play, step, notes)
    case 'Place':
      return place(play, step.flavor, step.count)
    case 'SetPolicy':
      return setPolicy(play, step.policy)
  }
}

/** A node's row; NOT_FOUND if there is none. */
function rowOf({ fleet, removed }: WhatIfSimulation, node: string): number {
  const row = fleet.nodeRow(node)
  if (row < 0 || removed[row] === 1) throw new KeelsonError('NOT_FOUND', `node "${node}" not found`)
  return row
}

function rowsWith({ fleet, removed }: WhatIfSimulation, label: string, value: string): number[] {
  const rows = fleet.nodes.flatMap(({ labels }, row) =>
    removed[row] !== 1 && labels[label] === value ? [row] : [],
  )
  if (rows.length > 0) return rows
  throw new KeelsonError('NOT_FOUND', `no node has the label ${label}=${value}`)
}

function failNodes(
  play: WhatIfSimulation,
  rows: readonly number[],
  name: string,
  notes: StepEffects,
): StepOutcome {
  const failing = rows.filter((row) => play.down[row] !== 1)
  if (failing.length === 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `${name} has already failed`)
  }

  const mask = new Uint8Array(play.fleet.nodeCount)
  for (const row of failing) {
    mask[row] = 1
    markNodeFailed(play, row)
  }

  simulateHealing(play, findAffectedWorkloads(play, mask), notes)
  return { headline: `${name} fails` }
}

function drain(play: WhatIfSimulation, node: string, notes: StepEffects): StepOutcome {
  const host = rowOf(play, node)
  if (play.down[host] === 1) {
    throw new KeelsonError('FAILED_PRECONDITION', `node "${node}" has failed: remove or return it`)
  }

  const remains = simulateNodeDrain(play, host, notes)
  return { headline: `${node} is drained${staysText(play, remains)}` }
}

function staysText(play: WhatIfSimulation, { vms, volumes }: DrainLeftovers): string {
  const parts = [
    ...(vms.length > 0 ? [plural(vms.length, 'VM')] : []),
    ...(volumes.length > 0 ? [plural(volumes.length, 'replica')] : []),
  ]
  if (parts.length === 0) return ''

  const [first] = vms
  const why = first ? `; vm/${first.name}: ${whyStays(play, first)}` : ''
  const find = vms.length + volumes.length === 1 ? 'finds' : 'find'
  return `, but ${parts.join(' and ')} ${find} no other place${why}`
}

/** Why a VM stays on a draining node. */
function whyStays({ closed, down, fleet, rules }: WhatIfSimulation, vm: PlacedVm): string {
  if (vm.pinned) return 'it is pinned to the node'

  const mask = rules.vm(vm.name).nodes
  return whyCannotRestart(
    fleet,
    rules,
    { vm, mask, near: survivingDataNodes(fleet, rules, vm, down) },
    closed,
  )
}

function remove(play: WhatIfSimulation, node: string, notes: StepEffects): StepOutcome {
  const host = rowOf(play, node)
  const failed = play.down[host] === 1
  const remains = failed ? standingOn(play, host) : simulateNodeDrain(play, host, notes)
  markNodeCordoned(play, host)
  markNodeFailed(play, host)
  play.removed[host] = 1
  for (const volume of remains.volumes) leaveBehind(play, volume, notes)

  for (const vm of remains.vms) {
    if (play.stopped.has(vm.name)) continue

    play.stopped.add(vm.name)
    const reason = whyStays(play, vm)
    notes.impacts.push({ subject: `vm/${vm.name}`, kind: 'Stops', reason })
  }

  return { headline: `${node} is removed${failed ? ' after it failed' : ''}` }
}

function standingOn(play: WhatIfSimulation, node: number): DrainLeftovers {
  const mask = new Uint8Array(play.fleet.nodeCount)
  mask[node] = 1
  const { vms, volumes } = findAffectedWorkloads(play, mask)
  const { fleet } = play
  return {
    vms,
    volumes: volumes.filter(({ pools }) => pools.some((pool) => fleet.poolNode[pool] === node)),
  }
}

/** The effect on a volume when a replica is permanently removed with its node. */
function leaveBehind(play: WhatIfSimulation, volume: PlacedVolume, notes: StepEffects): void {
  const { down, fleet, removed, rules } = play
  const rule = rules.votes(volume.name)
  const subject = `volume/${volume.name}`
  const all = volume.pools.length
  if (evaluateVolumeSurvival(fleet, volume, rule, removed).upToDate === 0) {
    const reason =
      all === 1 ? 'its only replica is removed' : `the last of its ${all} replicas is removed`

    notes.impacts.push({ subject, kind: 'DataLost', reason })
    return
  }

  const { replicas, usable } = evaluateVolumeSurvival(fleet, volume, rule, down)
  const reason = `${replicas} of ${all} replicas are left, and there is no capacity for another`
  notes.impacts.push({ subject, kind: usable ? 'RedundancyLost' : 'Unavailable', reason })
}

function addNodes(
  play: WhatIfSimulation,
  { count, labels, profile }: Extract<WhatIfStep, { type: 'AddNodes' }>,
  notes: StepEffects,
): StepOutcome {
  const stem = profile.replace(/^like:/, '')
  const names = Array.from({ length: count }, () => {
    let name: string
    do name = nextName(play, `${stem}-new`)
    while (play.fleet.nodeRow(name) >= 0)
    return name
  })

  switchClusterModel(play, play.world.change({ type: 'AddNodes', names, profile, labels }))
  retryUnplaced(play, notes)

  const what = profile.startsWith('like:') ? `like ${stem}` : stem
  const more = count > 4 ? ', …' : ''
  const headline = `${plural(count, 'node')} ${what} added: ${names.slice(0, 4).join(', ')}${more}`
  return { headline }
}

function nextName({ counts }: WhatIfSimulation, stem: string): string {
  const number = (counts.get(stem) ?? 0) + 1
  counts.set(stem, number)
  return `${stem}-${number}`
}

function place(play: WhatIfSimulation, flavor: Flavor, count: number): StepOutcome {
  const { fleet, world } = play
  const chooser = createChooser(fleet)
  let placed = 0
  let report: PlacementReport | undefined
  while (placed < count && report?.placeable !== false) {
    const wanted = world.compile(flavor, nextName(play, flavor.name))
    const choice = choose(chooser, wanted)
    if (!choice || placed === count - 1) report = wanted.report(fleet, choice)
    if (!choice) break

    if (wanted.type === 'Machine') {
      applyChoice(fleet, wanted.request, choice)
    } else {
      const { name, sizeBytes } = wanted.request
      fleet.putVolume({ name, sizeBytes, pools: choice.pools[0]!, pinned: false })
    }

    placed++
  }

  const all = placed === count ? `${placed}` : `${placed} of ${count}`
  const why = report && !report.placeable ? `: ${report.closestMiss || report.summary}` : ''
  return { headline: `${all} × ${flavor.name} placed${why}`, ...(report && { report }) }
}

function choose(chooser: Chooser, wanted: CompiledFlavor): PlacementChoice | null {
  if (!wanted.possible) return null
  if (wanted.type === 'Machine') return chooser.choose(wanted.request)

  const pools = chooser.chooseVolume(wanted.request, wanted.seed)
  return pools && { node: -1, failoverNode: -1, pools: [pools], cost: 0 }
}

function setPolicy(play: WhatIfSimulation, policy: PlacementPolicy): StepOutcome {
  switchClusterModel(play, play.world.change({ type: 'SetPolicy', policy }))
  const { fleet, rules } = play
  const scope = policy.scope === 'Cluster' ? 'the cluster' : policy.name
  const kept = fleet.columns.some(({ reserve }) => reserve)
  const { assigned, impossible } = kept
    ? assignFailoverNodes(fleet, rules)
    : { assigned: [], impossible: [] }

  for (const { vm, failoverNode } of assigned) fleet.putVm({ ...fleet.vms.get(vm)!, failoverNode })
  const parts = [`policy of ${scope} replaced`]
  if (assigned.length > 0) parts.push(`${plural(assigned.length, 'VM gets', 'VMs get')} a standby`)
  if (impossible.length > 0) parts.push(`${plural(impossible.length, 'VM finds', 'VMs find')} none`)
  return { headline: parts.join(', ') }
}
