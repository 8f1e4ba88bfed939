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

/** The cluster as placement sees it. It follows its state; ask `fleetView` for it each time. */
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
  /** Domains by label; nodes without it share one if `shared`. Always returns the same array. */
  domains(label: string, shared: boolean): Int32Array
  /**
   * A number for each node's DRBD version, -1 without DRBD; undefined if all match. Returns the
   * same array while its contents are unchanged.
   */
  modules(): Int32Array | undefined
  /** Chooses in the fleet with these weights. */
  chooser(weights: EffectivePolicy['weights']): Chooser
  readonly nodeMasks: MaskCache
  readonly poolMasks: MaskCache
  /** Rows of the nodes that have taints. */
  readonly tainted: ReadonlySet<number>
  /** "volume/<name>" and "vm/<name>" of everything that has affinities or groups. */
  readonly bound: ReadonlySet<string>
}

/** A view with what keeps it. */
interface KeptView extends FleetView {
  readonly kept: ViewData
  /** Changes of the state that it has not taken in. */
  behind(): number
  /**
   * Applies the changes. Returns a new view if nodes, pools, their sizes, labels or policies
   * changed, and undefined if the columns changed.
   */
  catchUp(): KeptView | undefined
}

/** A view is caught up when it is so far behind, long before the journal forgets. */
const MOST_BEHIND = 1_024

const views = new WeakMap<StateView, KeptView>()

/**
 * The view of a state, caught up. Building it costs a look at every record, catching up a look at
 * what changed.
 */
export function fleetView(state: StateView): FleetView {
  const view = (views.get(state) ?? viewOfTrial(state))?.catchUp() ?? createView(state)
  views.set(state, view)
  return view
}

/** That of a trial begins as the view of its origin. */
function viewOfTrial(trial: StateView): KeptView | undefined {
  const origin = trialOriginOf(trial)
  if (!origin) return undefined

  fleetView(origin)
  return viewOf(cloneViewDataForTrial(trial, views.get(origin)!.kept), 0)
}

/** A view made from nothing. */
export function createFleetView(state: StateView): FleetView {
  return createView(state)
}

/** Builds the view of a state that stays as it is meanwhile, in steps of some milliseconds. */
export function* prepareView(state: StateView): Generator<undefined, void> {
  views.set(state, viewOf(yield* loadAllRecords(readStructure(state))))
}

/** Keeps an existing view within the journal's range, which avoids a rebuild. Builds none. */
export function catchUpFleetView(state: StateView): void {
  const known = views.get(state)
  if (!known || known.behind() < MOST_BEHIND) return

  const view = known.catchUp()
  if (view) views.set(state, view)
  else views.delete(state)
}

function createView(state: StateView): KeptView {
  const steps = loadAllRecords(readStructure(state))
  for (;;) {
    const { done, value } = steps.next()
    if (done) return viewOf(value)
  }
}

/** `since` is the position in the journal up to which `kept` has taken in the changes. */
function viewOf(kept: ViewData, since = kept.state.journal.position): KeptView {
  const { bound, capacities, facts, fleet, nodeChanges, links, nodes, poolChanges, poolRows } = kept
  const { pools, state, tainted } = kept
  let position = since
  const policies = new Map<string, EffectivePolicy>()
  const choosers = new Map<string, Chooser>()
  let newest: { readonly weights: object; readonly chooser: Chooser } | undefined
  const sharedDomains = new Map<string, Int32Array>()
  let modules: Int32Array | undefined
  let areModulesKnown = false
  const view: KeptView = {
    kept,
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
      const plain = fleet.domainsOf(label)
      if (!shared || !plain.includes(-1)) return plain

      const known = sharedDomains.get(label) ?? withSharedDomain(plain)
      sharedDomains.set(label, known)
      return known
    },
    modules() {
      if (!areModulesKnown) modules = modulesOf(nodes, modules)

      areModulesKnown = true
      return modules?.includes(0) && modules.includes(1) ? modules : undefined
    },
    chooser(weights) {
      if (newest?.weights === weights) return newest.chooser

      const key = JSON.stringify(weights)
      const chooser = choosers.get(key) ?? createChooser(fleet, weights)
      choosers.set(key, chooser)
      newest = { weights, chooser }
      return chooser
    },
    nodeMasks: createMaskCache(fleet.nodeCount, nodeChanges),
    poolMasks: createMaskCache(fleet.poolCount, poolChanges),
    behind: () => state.journal.position - position,
    catchUp() {
      const { journal } = state
      if (journal.position === position) return view

      const changes = journal.since(position)
      const others = changes?.filter((change) => !keepsStructure(kept, change))
      if (!changes || !others?.every(canRemapAfter)) return undefined

      if (others.length > 0) {
        const next = remapViewData(kept, changes)
        return next && viewOf(next)
      }

      position = journal.position
      for (const change of changes) applyRecordChange(kept, change)
      if (changes.some(({ kind }) => kind === 'node')) areModulesKnown = false

      const next = resizeFleet(kept, changes)
      return next === fleet ? view : viewOf({ ...kept, fleet: next })
    },
  }

  return view
}

function modulesOf(
  nodes: readonly (Node | undefined)[],
  known: Int32Array | undefined,
): Int32Array {
  const now = Int32Array.from(nodes, (node) => {
    const profile = replicationProfileOf(node)
    return profile ? Number(profile.quorum) : -1
  })

  return known?.every((module, node) => module === now[node]) ? known : now
}

function withSharedDomain(domains: Int32Array): Int32Array {
  const shared = domains.reduce((largest, domain) => Math.max(largest, domain), -1) + 1
  return domains.map((domain) => (domain < 0 ? shared : domain))
}
