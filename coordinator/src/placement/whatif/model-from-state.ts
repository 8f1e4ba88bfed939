/** Builds the cluster model for simulations from the stored records. */
import type { Flavor, Node, PlacementPolicy, VirtualMachine, Volume } from '@keelson/shared/model'
import {
  engineOf,
  needsLocalReplica,
  policyId,
  poolId,
  quorumModeOf,
  type StateView,
} from '../../state/index.ts'
import { vmReport, volumeReport } from '../explain/index.ts'
import type { PlacedRules, ReplicaConstraints, VmRules, VolumeVotes } from '../guarantee/index.ts'
import { newestPolicy } from '../policy/index.ts'
import { compileVm, compileVolume, sharesVolume } from '../rules/index.ts'
import { createFleetView, demandOfVm, demandOfVolume, type FleetView } from '../view/index.ts'
import type { ClusterModel, ClusterModelChange, CompiledFlavor } from './cluster-model.ts'
import { type Overlay, overlayState } from './overlay.ts'
import { newNodes } from './profiles.ts'

/** The model of a view. Workload rules are read lazily and cached. */
export function buildClusterModel(view: FleetView): ClusterModel {
  return {
    fleet: view.fleet,
    rules: placedRules(view),
    guarantees: view.policy({}).guarantees,
    compile: (flavor, name) => compileFlavor(view, flavor, name),
    change: (change) => buildClusterModel(createFleetView(changed(view.state, change))),
  }
}

function changed(state: StateView, change: ClusterModelChange): StateView {
  switch (change.type) {
    case 'AddNodes':
      return overlayState(state, newNodes(state, change))
    case 'ReturnNode': {
      const node = state.nodes.get(change.node)!
      const online: Node = { ...node, status: { ...node.status, phase: 'Online' } }
      return overlayState(state, { nodes: new Map([[change.node, online]]) })
    }
    case 'SetPolicy':
      return overlayState(state, policyOverlay(state, change.policy))
  }
}

function policyOverlay(state: StateView, policy: PlacementPolicy): Overlay {
  const { name, scope } = policy
  const version = (newestPolicy(state, scope, name)?.version ?? 0) + 1
  return { policies: new Map([[policyId(scope, name), { versions: [{ ...policy, version }] }]]) }
}

/** The rules of everything that stands; what depends on neighbours is as it is in the state. */
export function placedRules(view: FleetView): PlacedRules {
  const { fleet, nodes, state } = view
  const vms = new Map<string, VmRules>()
  const votes = new Map<string, VolumeVotes>()
  const vmMasks = createMaskShare()

  // Without diskless clients, each VM's nodes depend on where its own replicas are.
  const isLimited = nodes.some(needsLocalReplica)
  const volumeMasks = createMaskShare()
  return {
    gone: Uint8Array.from(fleet.nodes, (_, row) => Number(nodes[row]?.status.phase !== 'Online')),
    vm(name) {
      const record = state.virtualMachines.get(name)
      const rules = vms.get(name) ?? (record ? vmRules(view, record, vmMasks, isLimited) : NONE)
      vms.set(name, rules)
      return rules
    },
    votes(name) {
      const known = votes.get(name) ?? votesOf(state, view, state.volumes.get(name))
      votes.set(name, known)
      return known
    },
    room: (name) => roomOf(view, state.volumes.get(name), volumeMasks),
    votesOn: (node) => state.nodeIndex.volumesOn(fleet.nodes[node]!.name),
  }
}

/** For capacity held on a node by an arriving or departing workload, which has no guarantee. */
const NONE: VmRules = { nodes: undefined, locality: 'Ignored', failoverMode: 'None', priority: 0 }

/** Compiles once for all that ask for the same. */
type MaskShare = <T>(key: string, compile: () => T) => T

function createMaskShare(): MaskShare {
  const known = new Map<string, unknown>()

  return <T>(key: string, compile: () => T) => {
    if (!known.has(key)) known.set(key, compile())
    return known.get(key) as T
  }
}

function vmRules(
  view: FleetView,
  record: VirtualMachine,
  share: MaskShare,
  isLimited: boolean,
): VmRules {
  const { fleet, state } = view
  const { meta, spec, status } = record
  const { labels, name, uid } = meta
  const isLone = (volume: string) => (fleet.volumes.get(volume)?.pools.length ?? 2) < 2
  const volumes = status.disks.map(({ volume }) => volume)
  const lone = volumes.some(isLone)

  // What has one replica is only where its data is: that is a matter of locality, not of the mask.
  const reached = volumes.filter((volume) => !isLone(volume))
  const replicated = reached.every((volume) =>
    state.volumes.get(volume)?.status.replicas.some(({ drbdMinor }) => drbdMinor !== undefined),
  )

  const hasAssignments = spec.compute.numaPolicy !== 'Any' || spec.compute.devices.length > 0
  const own =
    isLimited ||
    view.bound.has(`vm/${name}`) ||
    hasAssignments ||
    !replicated ||
    sharesVolume(state, name)

  const networks = spec.interfaces.map(({ network, reservedBitsPerSecond: rate = 0 }) => [
    network,
    rate > 0,
  ])

  const engine = engineOf(state, record)
  const alike = [engine, spec.compute, spec.rules, networks, meta.tenant, reached.length > 0]
  const compiled = () =>
    compileVm(view, { name, uid, labels }, { ...demandOfVm(record), volumes: reached }, [])

  const kept = fleet.columns.some(({ reserve }) => reserve !== undefined)
  return {
    get nodes() {
      return share(own ? name : JSON.stringify(alike), () => compiled().request.nodes)
    },
    whyNot(node) {
      const { mask, rules } = compiled()
      return rules[mask.failed[node]! - 1]?.check(node) ?? null
    },
    locality: lone ? 'Required' : spec.volumeLocality,
    // A VM on a single-replica volume stops with it, regardless of failover capacity.
    failoverMode: lone ? 'None' : kept && spec.volumeLocality === 'Required' ? 'Replica' : 'Any',
    priority: spec.priority,
  }
}

const NO_VOTES: readonly number[] = []

function votesOf(state: StateView, view: FleetView, record: Volume | undefined): VolumeVotes {
  let tiebreakers = NO_VOTES
  let stale = NO_VOTES
  for (const { node, phase, pool, role } of record?.status.replicas ?? []) {
    const host = view.fleet.nodeRow(node)
    if (role === 'TieBreaker' && host >= 0) tiebreakers = [...tiebreakers, host]

    // The replica state on an offline node is unknown; offline nodes are checked elsewhere.
    if (role !== 'Diskful' || phase === 'Ready' || phase === 'Unknown') continue

    const row = view.poolRow(poolId(node, pool))
    if (row >= 0) stale = [...stale, row]
  }

  return { tiebreakers, stale, quorumMode: record ? quorumModeOf(state, record) : 'Auto' }
}

function roomOf(view: FleetView, record: Volume | undefined, share: MaskShare): ReplicaConstraints {
  if (!record) return { pools: undefined, spread: [] }

  const { labels, name, uid } = record.meta
  const demand = demandOfVolume(record)
  const own = view.bound.has(`volume/${name}`)
  const key = own ? `volume/${name}` : JSON.stringify({ ...demand, sizeBytes: 0 })
  return share(key, () => compileVolume(view, { name, uid, labels }, demand).request)
}

const BRIEF = { explain: false }

/** One thing of a flavor under this name. Raises what `compileVm` raises. */
export function compileFlavor(view: FleetView, { demand }: Flavor, name: string): CompiledFlavor {
  const subject = { name, uid: name }
  if (demand.type === 'Volume') {
    const volume = compileVolume(view, subject, demand.volume)
    return {
      type: 'Volume',
      possible: volume.contradictions.length === 0,
      request: volume.request,
      seed: volume.seed,
      report: (fleet, choice) => volumeReport(view, fleet, volume, choice?.pools[0] ?? [], BRIEF),
    }
  }

  const { compute, newVolumes } = demand.virtualMachine
  const names = newVolumes.map((_, index) => `${name}-${index}`)
  const vm = compileVm(view, subject, demand.virtualMachine, names)
  return {
    type: 'Machine',
    possible: vm.contradictions.length === 0,
    request: vm.request,
    report: (fleet, choice) => vmReport(view, fleet, vm, compute, choice, BRIEF),
  }
}
