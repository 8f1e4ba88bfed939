/** Builds and caches the fleet view: the scheduler's model of a cluster state. */
import type { Node } from '@keelson/shared/model'
import {
  type PoolCandidate,
  replicationProfileOf,
  type StateView,
  trialOriginOf,
} from '../../state/index.ts'
import { type Chooser, createChooser } from '../choose/index.ts'
import type { Fleet } from '../fleet/index.ts'
import { type EffectivePolicy, effectivePolicy, type PolicySubject } from '../policy/index.ts'
import {
  applyRecordChange,
  cloneViewDataForTrial,
  loadAllRecords,
  type ViewData,
} from './incremental-update.ts'
import type { LinkColumns } from './link-columns.ts'
import { createMaskCache, type MaskCache } from './masks.ts'
import type { NodeFacts } from './node-facts.ts'
import { canRemapAfter, remapViewData } from './remap-rows.ts'
import { keepsStructure, readStructure, resizeFleet } from './structure.ts'

/** The scheduler's model of the cluster. Call `fleetView` before each use to update it. */
export interface FleetView {
  readonly state: StateView
  /** Every node and pool, in any condition. Read-only: clone it for trials. */
  readonly fleet: Fleet
  /** The record of each node row; undefined for an unknown node that pools refer to. */
  readonly nodes: readonly (Node | undefined)[]
  /** Pool of each pool row, always up to date. */
  readonly pools: readonly PoolCandidate[]
  /** Row of a pool by id; -1 if there is none. */
  poolRow(id: string): number
  facts(node: number): NodeFacts
  readonly links: LinkColumns
  /** Whether a node has reported its capacity for VMs. */
  capacityKnown(node: number): boolean
  policy(subject: PolicySubject): EffectivePolicy
  /**
   * Each node's failure domain for a label. Nodes without the label get -1, or a common domain if
   * `shared`. The same arguments always return the same array.
   */
  domains(label: string, shared: boolean): Int32Array
  /**
   * A number for each node's DRBD version, -1 without DRBD; undefined if all match. Returns the
   * same array while its contents are unchanged.
   */
  modules(): Int32Array | undefined
  /** The cached chooser that scores this fleet's nodes and pools with the given weights. */
  chooser(weights: EffectivePolicy['weights']): Chooser
  readonly nodeMasks: MaskCache
  readonly poolMasks: MaskCache
  /** Rows of the nodes that have taints. */
  readonly tainted: ReadonlySet<number>
  /** "volume/<name>" or "vm/<name>" of each workload with a group or a required anti-affinity. */
  readonly bound: ReadonlySet<string>
}

/** A view with the data and methods that keep it up to date. */
interface UpdatableView extends FleetView {
  readonly kept: ViewData
  /** The number of state changes that have not been applied yet. */
  behind(): number
  /**
   * Applies the changes. Returns a new view if nodes, pools, their sizes, labels or policies
   * changed, and undefined if the columns changed.
   */
  catchUp(): UpdatableView | undefined
}

/** The lag, in changes, at which a view is updated: long before the journal drops entries. */
const MAX_LAG = 1_024

const views = new WeakMap<StateView, UpdatableView>()

/**
 * Returns the up-to-date view of a state. The first call reads every record; later calls normally
 * read only the changed records.
 */
export function fleetView(state: StateView): FleetView {
  const view = (views.get(state) ?? viewOfTrial(state))?.catchUp() ?? createView(state)
  views.set(state, view)
  return view
}

/** For a trial state, a copy of the view of the state that it is based on; otherwise undefined. */
function viewOfTrial(trial: StateView): UpdatableView | undefined {
  const origin = trialOriginOf(trial)
  if (!origin) return undefined

  fleetView(origin)
  return viewOf(cloneViewDataForTrial(trial, views.get(origin)!.kept), 0)
}

/** Builds a view from scratch, bypassing the cache. */
export function createFleetView(state: StateView): FleetView {
  return createView(state)
}

/** Builds and caches a view, in steps of milliseconds. The state must not change meanwhile. */
export function* prepareView(state: StateView): Generator<undefined, void> {
  views.set(state, viewOf(yield* loadAllRecords(readStructure(state))))
}

/** Updates a cached view, if any, before it leaves the journal's range and needs a rebuild. */
export function catchUpFleetView(state: StateView): void {
  const cached = views.get(state)
  if (!cached || cached.behind() < MAX_LAG) return

  const view = cached.catchUp()
  if (view) views.set(state, view)
  else views.delete(state)
}

function createView(state: StateView): UpdatableView {
  const steps = loadAllRecords(readStructure(state))
  for (;;) {
    const { done, value } = steps.next()
    if (done) return viewOf(value)
  }
}

/** `since` is the journal position up to which `viewData` is current. */
function viewOf(viewData: ViewData, since = viewData.state.journal.position): UpdatableView {
  const { bound, capacities, facts, fleet, nodeChanges, links, nodes, poolChanges, poolRows } =
    viewData

  const { pools, state, tainted } = viewData

  let position = since
  const policies = new Map<string, EffectivePolicy>()
  const choosers = new Map<string, Chooser>()
  let lastUsed: { readonly weights: object; readonly chooser: Chooser } | undefined
  const sharedDomains = new Map<string, Int32Array>()
  let modules: Int32Array | undefined
  let areModulesCurrent = false

  const view: UpdatableView = {
    kept: viewData,
    state,
    fleet,
    nodes,
    pools,
    tainted,
    bound,
    links,
    poolRow: (id) => poolRows.get(id) ?? -1,
    facts: (node) => facts[node]!,
    capacityKnown: (node) => capacities[node] !== undefined,
    policy(subject) {
      const key = `${subject.storageClass ?? ''}/${subject.tenant ?? ''}`
      const policy = policies.get(key) ?? effectivePolicy(state, subject)
      policies.set(key, policy)
      return policy
    },
    domains(label, shared) {
      const labelledDomains = fleet.domainsOf(label)
      if (!shared || !labelledDomains.includes(-1)) return labelledDomains

      const merged = sharedDomains.get(label) ?? withSharedDomain(labelledDomains)
      sharedDomains.set(label, merged)
      return merged
    },
    modules() {
      if (!areModulesCurrent) modules = drbdModulesOf(nodes, modules)

      areModulesCurrent = true
      return modules?.includes(0) && modules.includes(1) ? modules : undefined
    },
    chooser(weights) {
      if (lastUsed?.weights === weights) return lastUsed.chooser

      const key = JSON.stringify(weights)
      const chooser = choosers.get(key) ?? createChooser(fleet, weights)
      choosers.set(key, chooser)
      lastUsed = { weights, chooser }
      return chooser
    },
    nodeMasks: createMaskCache(fleet.nodeCount, nodeChanges),
    poolMasks: createMaskCache(fleet.poolCount, poolChanges),
    behind: () => state.journal.position - position,
    catchUp() {
      const { journal } = state
      if (journal.position === position) return view

      const changes = journal.since(position)
      const structuralChanges = changes?.filter((change) => !keepsStructure(viewData, change))
      if (!changes || !structuralChanges?.every(canRemapAfter)) return undefined

      if (structuralChanges.length > 0) {
        const next = remapViewData(viewData, changes)
        return next && viewOf(next)
      }

      position = journal.position
      for (const change of changes) applyRecordChange(viewData, change)
      if (changes.some(({ kind }) => kind === 'node')) areModulesCurrent = false

      const next = resizeFleet(viewData, changes)
      return next === fleet ? view : viewOf({ ...viewData, fleet: next })
    },
  }

  return view
}

/**
 * Classifies each node's DRBD: 1 with quorum support, 0 without, -1 if the node has no DRBD.
 * Returns `previous` if the contents are equal.
 */
function drbdModulesOf(
  nodes: readonly (Node | undefined)[],
  previous: Int32Array | undefined,
): Int32Array {
  const current = Int32Array.from(nodes, (node) => {
    const profile = replicationProfileOf(node)
    return profile ? Number(profile.quorum) : -1
  })

  return previous?.every((module, node) => module === current[node]) ? previous : current
}

/** Puts all nodes without a failure domain into one additional domain. */
function withSharedDomain(domains: Int32Array): Int32Array {
  const shared = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
  return domains.map((domain) => (domain < 0 ? shared : domain))
}
