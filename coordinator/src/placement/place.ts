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
import { crossingLabels, type GuaranteedChoice } from './enforce-guarantees.ts'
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
  /** Names of the VM's new volumes, in the order of `demand.newVolumes`. */
  readonly newVolumes: readonly string[]
}

/**
 * Places a volume. Raises the errors of `compileVolume`. A lack of capacity raises no error: the
 * result then has no places, and its report says why.
 */
export function placeVolume(...args: Parameters<typeof findVolumePlaces>): VolumePlacement {
  const { places, buildReport } = findVolumePlaces(...args)
  return { places, report: buildReport() }
}

/**
 * Chooses the pools for a volume; `places` is empty if it does not fit.
 * Unlike `placeVolume`, this defers the report, which scans all pools. Call `buildReport` before
 * the state changes.
 */
export function findVolumePlaces(
  state: StateView,
  subject: PlacementSubject,
  demand: VolumeDemand,
  options: PlaceOptions,
): Omit<VolumePlacement, 'report'> & { buildReport(): PlacementReport } {
  const view = fleetView(state)
  const { copyBytes, replicated, sectorBytes } = options
  const volume = compileVolume(view, subject, demand, { copyBytes, replicated, sectorBytes })
  const chooser = view.chooser(volume.policy.weights)
  const { fleet } = view
  const chosenPools = isSatisfiable(volume)
    ? chooser.chooseVolume(volume.request, volume.seed, fleet.nodeRow(options.preferredNode ?? ''))
    : null
  if (!chosenPools) {
    return {
      places: [],
      buildReport: () => volumeReport(view, fleet, volume, [], options),
    }
  }

  return {
    places: chosenPools.map((pool) => poolLocationOf(fleet, pool)),
    buildReport: () => volumeReport(view, fleet, volume, chosenPools, options),
  }
}

/**
 * Chooses a node for a VM and pools for its new volumes, all or nothing. If they do not fit, the
 * result has an empty `node` and a report that says why. Raises the errors of `compileVm`.
 */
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

  // The callback tells where a candidate placement would put the VM and each new volume, so that
  // affinity rules between them can be checked.
  const result = chooseWithMutualAffinity(view, view.fleet, chooser, vm, (choice) =>
    affinitySubjectsOf(view, subject, demand, vm, choice, undefined),
  )

  return decisionToPlacement(
    { view, fleet: view.fleet, vm, demand, ...result, others: [] },
    options,
  )
}

const BRIEF: PlaceOptions = { explain: false }

/**
 * Places a batch of VMs as one problem. Each VM is placed with all its volumes or not at all, and a
 * VM that does not fit takes no capacity from the others. VMs with affinity rules or a NUMA policy
 * are placed last, one by one in the order given. An invalid rule rejects only its own VM.
 */
export function placeVms(state: StateView, requests: readonly VmToPlace[]): readonly VmPlacement[] {
  const view = fleetView(state)
  const fleet = view.fleet.clone()
  const placements: (VmPlacement | undefined)[] = requests.map(() => undefined)

  /** The VMs and volumes placed so far, which the rules of later VMs must take into account. */
  const others: PlacedAffinitySubject[] = []

  const compile = ({ demand, newVolumes, subject }: VmToPlace) =>
    compileVm(view, subject, demand, newVolumes, { others })

  /**
   * Stores the result for the request at `index`. If the VM was placed, also reserves its capacity
   * and makes it visible to the rules of later VMs.
   */
  const recordPlacement = (index: number, vm: CompiledVm, result: GuaranteedChoice) => {
    const { demand, subject } = requests[index]!
    const { choice } = result
    const placement = decisionToPlacement({ view, fleet, vm, demand, ...result, others }, BRIEF)
    placements[index] = placement
    if (!choice) return

    applyChoice(fleet, vm.request, choice)
    others.push(...affinitySubjectsOf(view, subject, demand, vm, choice, placement.reserved))
  }

  /** Runs `work`, and turns a KeelsonError into the rejection of only the request at `index`. */
  const rejectOnError = (index: number, work: () => void) => {
    try {
      work()
    } catch (error) {
      if (!(error instanceof KeelsonError)) throw error

      placements[index] = rejectedPlacement(view, requests[index]!.subject, error.message)
    }
  }

  // The batch solver protects against the loss of only one kind of failure domain. If the domains
  // of another guarantee cut across those, every VM must be placed and checked on its own.
  const hasCrossingGuarantees = crossingLabels(view, fleet).length > 0
  const isSequential = ({ demand }: VmToPlace): boolean =>
    hasCrossingGuarantees || needsSequentialPlacement(demand)

  // First, jointly place the VMs that affect each other only through capacity.
  const independent: { readonly index: number; readonly vm: CompiledVm }[] = []
  for (const [index, request] of requests.entries()) {
    if (!isSequential(request)) {
      rejectOnError(index, () => independent.push({ index, vm: compile(request) }))
    }
  }

  // A `position` refers to `independent`, and an `index` to `requests`.
  const { choices, order } = placeIndependent(fleet, independent)
  for (const position of order) {
    const { index, vm } = independent[position]!
    recordPlacement(index, vm, { choice: choices[position]! })
  }

  // Report on the VMs that did not fit, now that the others have taken their capacity.
  for (const [position, { index, vm }] of independent.entries()) {
    if (!choices[position]) recordPlacement(index, vm, { choice: null })
  }

  // Then place the remaining VMs one by one.
  const chooserFor = createChooserCache(fleet)
  for (const [index, request] of requests.entries()) {
    if (!isSequential(request)) continue

    rejectOnError(index, () => {
      const vm = compile(request)
      const chooser = chooserFor(vm)
      const subjectsOf = (choice: PlacementChoice) =>
        affinitySubjectsOf(view, request.subject, request.demand, vm, choice, undefined)

      recordPlacement(index, vm, chooseWithMutualAffinity(view, fleet, chooser, vm, subjectsOf))
    })
  }

  return placements.map((placement) => placement!)
}

/** Returns a lookup that gives VMs with equal score weights the same chooser and cost cache. */
function createChooserCache(fleet: Fleet): (vm: CompiledVm) => Chooser {
  const choosers = new Map<string, Chooser>()

  return ({ policy: { weights } }) => {
    const key = JSON.stringify(weights)
    const chooser = choosers.get(key) ?? createChooser(fleet, weights)
    choosers.set(key, chooser)
    return chooser
  }
}

/**
 * Jointly places the VMs of a batch that have no rules about each other. `choices[i]` is the
 * placement of `independent[i]`, or null if it does not fit. `order` lists the positions of the
 * placed VMs, in the order in which to apply them.
 */
function placeIndependent(fleet: Fleet, independent: readonly { readonly vm: CompiledVm }[]) {
  if (independent.length === 0) return { choices: [], order: [] }

  // The solver takes one seed and one set of weights, so the first VM's apply to the whole batch.
  const firstVm = independent[0]!.vm

  // Leave out the VMs whose rules contradict each other.
  const satisfiablePositions = independent.flatMap(({ vm }, position) =>
    isSatisfiable(vm) ? [position] : [],
  )

  const batch = placeBatch(
    fleet,
    satisfiablePositions.map((position) => independent[position]!.vm.request),
    { seed: firstVm.request.seed, weights: firstVm.policy.weights },
  )

  // Translate the solver's indexes back to positions in `independent`.
  const choices: (PlacementChoice | null)[] = independent.map(() => null)
  for (const [solverIndex, position] of satisfiablePositions.entries()) {
    choices[position] = batch.choices[solverIndex]!
  }

  return { choices, order: batch.order.map((solverIndex) => satisfiablePositions[solverIndex]!) }
}

/** Whether a VM depends on the rest of a batch through NUMA or affinity, not just capacity. */
function needsSequentialPlacement({ compute, newVolumes, rules }: VirtualMachineDemand): boolean {
  const ruleSets = [rules, ...newVolumes.map((volume) => volume.rules)]
  return (
    compute.numaPolicy !== 'Any' ||
    ruleSets.some(({ affinities, groups }) => affinities.length + groups.length > 0)
  )
}

function isSatisfiable({ contradictions }: CompiledVolume | CompiledVm): boolean {
  return contradictions.length === 0
}

function poolLocationOf({ nodes, pools }: Fleet, poolRow: number): PoolLocation {
  const { node, name } = pools[poolRow]!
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

const UNPLACED = {
  node: '',
  standbyNode: '',
  reserved: undefined,
  volumes: [],
} as const

/**
 * Turns the scheduler's decision, which uses node and pool indexes, into a placement with names and
 * a report.
 */
export function decisionToPlacement(
  decision: VmPlacementDecision,
  options: PlaceOptions,
): VmPlacement {
  const { choice, demand, fleet, vm, refusal, view } = decision
  const { compute } = demand
  if (!choice) {
    return {
      ...UNPLACED,
      report: vmReport(view, fleet, vm, compute, null, options, { remark: refusal }),
    }
  }

  return {
    node: fleet.nodes[choice.node]!.name,
    standbyNode: choice.failoverNode < 0 ? '' : fleet.nodes[choice.failoverNode]!.name,
    reserved: reservationOf(decision, choice.node),
    volumes: choice.pools.map((poolIndexes) =>
      poolIndexes.map((pool) => poolLocationOf(fleet, pool)),
    ),
    report: vmReport(view, fleet, vm, compute, choice, options),
  }
}

/**
 * The VM's reservation on a node, including any NUMA cells, pinned CPUs and passthrough devices.
 */
function reservationOf(
  { demand, vm, others, view }: VmPlacementDecision,
  node: number,
): HostReservation {
  const { compute } = demand
  const { cpuOvercommitPercent } = vm.policy
  const { cpuPolicy, devices, numaPolicy } = compute
  const base = reservationFor(compute, cpuOvercommitPercent)
  const needsNoPinning = numaPolicy === 'Any' && cpuPolicy === 'Shared' && devices.length === 0
  if (needsNoPinning) return base

  // Choose from the CPUs and devices that other VMs, existing or planned, have not taken.
  const { name: vmName } = vm.request
  const taken = assignmentsOn(view, node, vmName, others)
  const numaFit =
    numaPolicy === 'Any'
      ? { cells: assignCpus(view, node, compute, taken) }
      : fitNuma(view, node, compute, cpuOvercommitPercent, vmName, others)

  // `fitNuma` returns no `cells` if the VM does not fit the node's NUMA layout.
  const cells = 'cells' in numaFit ? numaFit.cells : []
  return { ...base, numaNodes: cells, devices: assignDevices(view, node, compute, taken) }
}

/**
 * Lists a newly placed VM and each of its new volumes, with their nodes, labels and rules. They are
 * not in the cluster state yet, so affinity checks need this list to take them into account.
 */
function affinitySubjectsOf(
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
      nodes: pools[index]!.map((pool) => fleet.poolNode[pool]!),
    })),
  ]
}

/**
 * The result for a VM that is rejected with an error, such as an invalid rule. Its report has the
 * `summary` but no details on nodes or filters.
 */
function rejectedPlacement(
  { state }: FleetView,
  { name }: PlacementSubject,
  summary: string,
): VmPlacement {
  const report = summaryReport(state, `vm/${name}`, summary)
  return { ...UNPLACED, report: { ...report, placeable: false } }
}

/** A placement report with only a summary line, for a decision that ranked no candidates. */
export function summaryReport(state: StateView, subject: string, summary: string): PlacementReport {
  return {
    subject,
    placeable: true,
    summary,
    replicasRequested: 0,
    nodes: [],
    funnel: [],
    closestMiss: '',
    suggestedFix: '',
    resourceVersion: state.revision,
  }
}
