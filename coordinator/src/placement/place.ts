/**
 * The scheduler's entry points: they take the cluster state, and return placements with a report.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type {
  HostReservation,
  PlacementReport,
  VirtualMachineDemand,
  VolumeDemand,
} from '@keelson/shared/model'
import type { StateView } from '../state/index.ts'
import { placeBatch } from './batch/index.ts'
import { applyChoice, type Chooser, createChooser } from './choose/index.ts'
import type { GuaranteedChoice } from './enforce-guarantees.ts'
import { vmReport, volumeReport } from './explain/index.ts'
import type { Fleet, PlacementChoice } from './fleet/index.ts'
import { chooseWithMutualAffinity } from './mutual-affinity.ts'
import {
  assignCpus,
  assignDevices,
  assignmentsOn,
  type CompiledVm,
  type CompiledVolume,
  compileVm,
  compileVolume,
  fitNuma,
  type PlacedAffinitySubject,
} from './rules/index.ts'
import { createTiebreakerChooser } from './tiebreaker.ts'
import type {
  PlacementSubject,
  PlaceOptions,
  PoolLocation,
  VmPlacement,
  VolumePlacement,
} from './types.ts'
import { type FleetView, fleetView, reservationFor } from './view/index.ts'

/** A VM to be placed. */
export interface VmToPlace {
  readonly subject: PlacementSubject
  readonly demand: VirtualMachineDemand
  /** Names of the volumes to be made with it, in the order of the demand. */
  readonly newVolumes: readonly string[]
}

/**
 * Places a volume. Raises what `compileVolume` raises; want of capacity is no error but a refusal.
 */
export function placeVolume(...asked: Parameters<typeof findVolumePlaces>): VolumePlacement {
  const { places, tieBreaker, tell } = findVolumePlaces(...asked)
  return { places, tieBreaker, report: tell() }
}

/** The same without the report, which scans all pools; `tell` builds it from the same state. */
export function findVolumePlaces(
  state: StateView,
  subject: PlacementSubject,
  demand: VolumeDemand,
  options: PlaceOptions,
): Omit<VolumePlacement, 'report'> & { tell(): PlacementReport } {
  const view = fleetView(state)
  const { copyBytes, replicated } = options
  const volume = compileVolume(view, subject, demand, { copyBytes, replicated })
  const chooser = view.chooser(volume.policy.weights)
  const { fleet } = view
  const rows = possible(volume) ? chooser.chooseVolume(volume.request, volume.seed) : null
  if (!rows) {
    return {
      places: [],
      tieBreaker: '',
      tell: () => volumeReport(view, fleet, volume, [], options),
    }
  }

  const nodes = rows.map((row) => fleet.poolNode[row]!)
  const { node, remark } = createTiebreakerChooser(view).choose(demand, volume.seed, nodes)
  return {
    places: rows.map((row) => placeOf(fleet, row)),
    tieBreaker: node,
    tell: () => volumeReport(view, fleet, volume, rows, options, { remark }),
  }
}

/** Places a VM with its new volumes, all or nothing. Raises what `compileVm` raises. */
export function placeVm(
  state: StateView,
  subject: PlacementSubject,
  demand: VirtualMachineDemand,
  newVolumes: readonly string[],
  options: PlaceOptions,
): VmPlacement {
  const view = fleetView(state)
  const vm = compileVm(view, subject, demand, newVolumes)
  const chooser = view.chooser(vm.policy.weights)
  const found = chooseWithMutualAffinity(view, view.fleet, chooser, vm, (choice) =>
    thingsOf(view, subject, demand, vm, choice, undefined),
  )

  return decisionToPlacement({ view, fleet: view.fleet, vm, demand, ...found, others: [] }, options)
}

const BRIEF: PlaceOptions = { explain: false }

/**
 * Places VMs as one problem, each with its volumes all or nothing: one that is impossible takes
 * nothing from the others. VMs that rules tie to others, or that lie on NUMA nodes, come after all
 * others in the order given, each seeing those before it. A rule that cannot be read refuses the VM
 * that states it.
 */
export function placeVms(state: StateView, wanted: readonly VmToPlace[]): readonly VmPlacement[] {
  const view = fleetView(state)
  const fleet = view.fleet.clone()
  const placements: (VmPlacement | undefined)[] = wanted.map(() => undefined)
  const others: PlacedAffinitySubject[] = []
  const compile = ({ demand, newVolumes, subject }: VmToPlace) =>
    compileVm(view, subject, demand, newVolumes, { others })

  const finish = (index: number, vm: CompiledVm, kept: GuaranteedChoice) => {
    const { demand, subject } = wanted[index]!
    const { choice } = kept
    const found = decisionToPlacement({ view, fleet, vm, demand, ...kept, others }, BRIEF)
    placements[index] = found
    if (!choice) return

    applyChoice(fleet, vm.request, choice)
    others.push(...thingsOf(view, subject, demand, vm, choice, found.reserved))
  }

  const attempt = (index: number, work: () => void) => {
    try {
      work()
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error

      placements[index] = refusal(view, wanted[index]!.subject, error.message)
    }
  }

  const free: { readonly index: number; readonly vm: CompiledVm }[] = []
  for (const [index, one] of wanted.entries()) {
    if (!isTied(one.demand)) attempt(index, () => free.push({ index, vm: compile(one) }))
  }

  const { choices, order } = placeFree(fleet, free)
  for (const at of order) finish(free[at]!.index, free[at]!.vm, { choice: choices[at]! })

  for (const [at, { index, vm }] of free.entries()) {
    if (!choices[at]) finish(index, vm, { choice: null })
  }

  const choosers = new Map<string, Chooser>()
  for (const [index, one] of wanted.entries()) {
    if (isTied(one.demand)) {
      attempt(index, () => {
        const vm = compile(one)
        const { weights } = vm.policy
        const key = JSON.stringify(weights)
        const chooser = choosers.get(key) ?? createChooser(fleet, weights)
        choosers.set(key, chooser)

        const partsOf = (choice: PlacementChoice) =>
          thingsOf(view, one.subject, one.demand, vm, choice, undefined)

        finish(index, vm, chooseWithMutualAffinity(view, fleet, chooser, vm, partsOf))
      })
    }
  }

  return placements.map((placement) => placement!)
}

/** Jointly places the VMs that no rule ties to others in the batch. */
function placeFree(fleet: Fleet, free: readonly { readonly vm: CompiledVm }[]) {
  if (free.length === 0) return { choices: [], order: [] }

  const first = free[0]!.vm
  const possibly = free.flatMap(({ vm }, at) => (possible(vm) ? [at] : []))
  const batch = placeBatch(
    fleet,
    possibly.map((at) => free[at]!.vm.request),
    { seed: first.request.seed, weights: first.policy.weights },
  )

  const choices: (PlacementChoice | null)[] = free.map(() => null)
  for (const [index, at] of possibly.entries()) choices[at] = batch.choices[index]!
  return { choices, order: batch.order.map((index) => possibly[index]!) }
}

/** Whether where it goes depends on where others of a batch go, beside their numbers. */
function isTied({ compute, newVolumes, rules }: VirtualMachineDemand): boolean {
  const ties = [rules, ...newVolumes.map((volume) => volume.rules)]
  return (
    compute.numaPolicy !== 'Any' ||
    ties.some(({ affinities, groups }) => affinities.length + groups.length > 0)
  )
}

function possible({ contradictions }: CompiledVolume | CompiledVm): boolean {
  return contradictions.length === 0
}

function placeOf({ nodes, pools }: Fleet, row: number): PoolLocation {
  const { node, name } = pools[row]!
  return { node: nodes[node]!.name, pool: name }
}

/** A decision about one VM. */
export interface VmPlacementDecision extends GuaranteedChoice {
  readonly view: FleetView
  readonly fleet: Fleet
  readonly vm: CompiledVm
  readonly demand: VirtualMachineDemand
  readonly others: readonly PlacedAffinitySubject[]
}

const NOWHERE = {
  node: '',
  standbyNode: '',
  reserved: undefined,
  volumes: [],
  tiebreakers: [],
} as const

/** Converts a decision to its placement and report. */
export function decisionToPlacement(
  decided: VmPlacementDecision,
  options: PlaceOptions,
): VmPlacement {
  const { choice, demand, fleet, vm, refusal, view } = decided
  const { compute } = demand
  if (!choice) {
    return {
      ...NOWHERE,
      report: vmReport(view, fleet, vm, compute, null, options, { remark: refusal }),
    }
  }

  const tiebreakers = createTiebreakerChooser(view)
  const { newVolumes } = options.asked ?? demand
  const tiebreakerChoices = choice.pools.map((rows, index) => {
    const nodes = rows.map((row) => fleet.poolNode[row]!)
    return tiebreakers.choose(newVolumes[index]!, vm.request.seed, nodes)
  })

  const ofVolumes = tiebreakerChoices.map(({ remark }) => remark)
  return {
    node: fleet.nodes[choice.node]!.name,
    standbyNode: choice.failoverNode < 0 ? '' : fleet.nodes[choice.failoverNode]!.name,
    reserved: reservationOf(decided, choice.node),
    volumes: choice.pools.map((rows) => rows.map((row) => placeOf(fleet, row))),
    tiebreakers: tiebreakerChoices.map(({ node }) => node),
    report: vmReport(view, fleet, vm, compute, choice, options, { ofVolumes }),
  }
}

function reservationOf(
  { demand, vm, others, view }: VmPlacementDecision,
  node: number,
): HostReservation {
  const { compute } = demand
  const { cpuOvercommitPercent } = vm.policy
  const { cpuPolicy, devices, numaPolicy } = compute
  const plain = reservationFor(compute, cpuOvercommitPercent)
  if (numaPolicy === 'Any' && cpuPolicy === 'Shared' && devices.length === 0) return plain

  const { name } = vm.request
  const assigned = assignmentsOn(view, node, name, others)
  const fit =
    numaPolicy === 'Any'
      ? { cells: assignCpus(view, node, compute, assigned) }
      : fitNuma(view, node, compute, cpuOvercommitPercent, name, others)

  const numaNodes = 'cells' in fit ? fit.cells : []
  return { ...plain, numaNodes, devices: assignDevices(view, node, compute, assigned) }
}

/** The VM and its new volumes, as seen by the affinity rules of later placements. */
function thingsOf(
  { fleet }: FleetView,
  { labels = {}, name }: PlacementSubject,
  { newVolumes, rules, tenant }: VirtualMachineDemand,
  { request }: CompiledVm,
  { node, pools }: PlacementChoice,
  reserved: HostReservation | undefined,
): PlacedAffinitySubject[] {
  return [
    {
      kind: 'VirtualMachine',
      name,
      tenant,
      labels,
      rules,
      nodes: [node],
      ...(reserved && { reserved }),
    },
    ...newVolumes.map((volume, index) => ({
      kind: 'Volume' as const,
      name: request.volumes[index]!.name,
      tenant: volume.tenant,
      labels: {},
      rules: volume.rules,
      nodes: pools[index]!.map((row) => fleet.poolNode[row]!),
    })),
  ]
}

function refusal({ state }: FleetView, { name }: PlacementSubject, summary: string): VmPlacement {
  const report: PlacementReport = {
    subject: `vm/${name}`,
    placeable: false,
    summary,
    replicasRequested: 0,
    nodes: [],
    funnel: [],
    closestMiss: '',
    suggestedFix: '',
    resourceVersion: state.revision,
  }

  return { ...NOWHERE, report }
}
