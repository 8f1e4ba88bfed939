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
  readonly viewData: ViewData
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

/** The domain number of a node that lacks the failure domain label. */
const UNLABELLED_DOMAIN = -1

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

/**
 * Creates the view of a trial (a scratch copy of a cluster state) by cloning the view of the
 * original state. Returns undefined if the given state is not a trial.
 */
function viewOfTrial(trial: StateView): UpdatableView | undefined {
  const origin = trialOriginOf(trial)
  if (!origin) return undefined

  // Bring the original's cached view up to date before cloning its data. The clone starts at
  // journal position 0, so its first `catchUp` applies all of the trial's changes.
  fleetView(origin)
  return viewOf(cloneViewDataForTrial(trial, views.get(origin)!.viewData), 0)
}

/** Builds a view from scratch, bypassing the cache. */
export function createFleetView(state: StateView): FleetView {
  return createView(state)
}

/**
 * Builds and caches the view of a state, yielding every few milliseconds so that the caller can let
 * other work run. The state must not change until the generator has finished.
 */
export function* prepareView(state: StateView): Generator<undefined, void> {
  views.set(state, viewOf(yield* loadAllRecords(readStructure(state))))
}

/**
 * Applies pending changes to the state's cached view once it is `MAX_LAG` changes behind. The
 * journal keeps only recent changes, so a view that fell much further behind would have to be
 * rebuilt. If the changes cannot be applied incrementally, the view is dropped from the cache.
 */
export function catchUpFleetView(state: StateView): void {
  const cached = views.get(state)
  if (!cached || cached.behind() < MAX_LAG) return

  const view = cached.catchUp()
  if (view) views.set(state, view)
  else views.delete(state)
}

/** Builds a view from all records, running the stepwise loader to completion without pausing. */
function createView(state: StateView): UpdatableView {
  const steps = loadAllRecords(readStructure(state))
  for (;;) {
    const { done, value } = steps.next()
    if (done) return viewOf(value)
  }
}

/**
 * Wraps the scheduler's data in a view, which adds cached lookups and `catchUp` to apply later
 * state changes. `since` is the position in the state's change journal that `viewData` reflects.
 */
function viewOf(viewData: ViewData, since = viewData.state.journal.position): UpdatableView {
  const { bound, capacities, facts, fleet, nodeChanges, links, nodes, poolChanges, poolRows } =
    viewData

  const { pools, state, tainted } = viewData

  let position = since

  // Caches, filled on first use.
  const policies = new Map<string, EffectivePolicy>()
  const mergedDomainsByLabel = new Map<string, Int32Array>()
  let drbdQuorumByNode: Int32Array | undefined
  let isDrbdQuorumCurrent = false

  const view: UpdatableView = {
    viewData,
    state,
    fleet,
    nodes,
    pools,
    tainted,
    // The workloads whose placement group or required anti-affinity restricts where others may go.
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
    domains(label, mergeUnlabelled) {
      const labelledDomains = fleet.domainsOf(label)
      const hasNodesToMerge = mergeUnlabelled && labelledDomains.includes(UNLABELLED_DOMAIN)
      if (!hasNodesToMerge) return labelledDomains

      const merged = mergedDomainsByLabel.get(label) ?? mergeUnlabelledNodes(labelledDomains)
      mergedDomainsByLabel.set(label, merged)
      return merged
    },
    modules() {
      if (!isDrbdQuorumCurrent) drbdQuorumByNode = drbdModulesOf(nodes, drbdQuorumByNode)

      isDrbdQuorumCurrent = true

      // Quorum support tells the DRBD versions apart: 0 is 8.4, and 1 is 9. They cannot share a
      // volume, which matters only if the cluster has both.
      const isMixed = drbdQuorumByNode?.includes(0) && drbdQuorumByNode.includes(1)
      return isMixed ? drbdQuorumByNode : undefined
    },
    chooser: createChooserCache(fleet),
    nodeMasks: createMaskCache(fleet.nodeCount, nodeChanges),
    poolMasks: createMaskCache(fleet.poolCount, poolChanges),
    behind: () => state.journal.position - position,
    catchUp() {
      const { journal } = state
      if (journal.position === position) return view

      // Returning undefined asks for a full rebuild: the journal has dropped the changes, or the
      // existing placements cannot be carried over.
      const changes = journal.since(position)
      const structuralChanges = changes?.filter((change) => !keepsStructure(viewData, change))
      if (!changes || !structuralChanges?.every(canRemapAfter)) return undefined

      // Nodes, pools or policies changed: carry the placements over to a new view.
      if (structuralChanges.length > 0) {
        const remapped = remapViewData(viewData, changes)
        return remapped && viewOf(remapped)
      }

      // Otherwise update in place. Only a changed node or pool size needs a new view object.
      position = journal.position
      for (const change of changes) applyRecordChange(viewData, change)
      if (changes.some(({ kind }) => kind === 'node')) isDrbdQuorumCurrent = false

      const resizedFleet = resizeFleet(viewData, changes)
      return resizedFleet === fleet ? view : viewOf({ ...viewData, fleet: resizedFleet })
    },
  }

  return view
}

/** Returns a function that creates a placement chooser once for each set of scoring weights. */
function createChooserCache(fleet: Fleet): FleetView['chooser'] {
  const choosers = new Map<string, Chooser>()
  let lastUsed: { readonly weights: object; readonly chooser: Chooser } | undefined

  return (weights) => {
    // Skip the serialization if the caller passes the same object as last time.
    if (lastUsed?.weights === weights) return lastUsed.chooser

    const key = JSON.stringify(weights)
    const chooser = choosers.get(key) ?? createChooser(fleet, weights)
    choosers.set(key, chooser)
    lastUsed = { weights, chooser }
    return chooser
  }
}

/**
 * Classifies each node's DRBD: 1 with quorum support, 0 without, -1 if the node has no DRBD.
 * Returns `previous` if nothing changed, because the scheduler caches by the array's identity.
 */
function drbdModulesOf(
  nodes: readonly (Node | undefined)[],
  previous: Int32Array | undefined,
): Int32Array {
  const current = Int32Array.from(nodes, (node) => {
    const profile = replicationProfileOf(node)
    return profile ? Number(profile.quorum) : -1
  })

  return previous?.every((drbdClass, row) => drbdClass === current[row]) ? previous : current
}

/** Puts all nodes without a failure domain (-1) into one additional domain. */
function mergeUnlabelledNodes(domains: Int32Array): Int32Array {
  const extraDomain = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
  return domains.map((domain) => (domain < 0 ? extraDomain : domain))
}
