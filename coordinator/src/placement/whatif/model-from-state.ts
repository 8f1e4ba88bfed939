/** Builds the cluster model for simulations from the stored records. */
import {
  type Flavor,
  isDiskful,
  type Node,
  needsLocalReplica,
  type PlacementPolicy,
  type Replica,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import {
  dataReplicas,
  engineOf,
  policyId,
  poolId,
  quorumModeOf,
  recordedCopies,
  type StateView,
  volumeSectorBytes,
  volumesWithLocalAccess,
} from '../../state/index.ts'
import { vmReport, volumeReport } from '../explain/index.ts'
import {
  IN_SYNC,
  type PlacedRules,
  type ReplicaConstraints,
  type VmRules,
  type VolumeCopies,
} from '../guarantee/index.ts'
import { newestPolicy } from '../policy/index.ts'
import { compileVm, compileVolume, movableDemandOf, sharesVolume } from '../rules/index.ts'
import { createFleetView, demandOfVolume, type FleetView } from '../view/index.ts'
import type { ClusterModel, ClusterModelChange, CompiledFlavor } from './cluster-model.ts'
import { type Overlay, overlayState } from './overlay.ts'
import { newNodes } from './profiles.ts'

/**
 * Builds the immutable cluster model on which what-if simulations run. Its `change` method returns
 * a new model with a hypothetical change applied.
 */
export function buildClusterModel(view: FleetView): ClusterModel {
  return {
    fleet: view.fleet,
    rules: placedRules(view),
    guarantees: view.policy({}).guarantees,
    compile: (flavor, name) => compileFlavor(view, flavor, name),
    change: (change) => buildClusterModel(createFleetView(stateAfterChange(view.state, change))),
  }
}

/** The cluster state as it would be after a hypothetical change. The real state is not modified. */
function stateAfterChange(state: StateView, change: ClusterModelChange): StateView {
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

/** A state overlay that replaces the policy of the same scope and name, as its next version. */
function policyOverlay(state: StateView, policy: PlacementPolicy): Overlay {
  const { name, scope } = policy
  const version = (newestPolicy(state, scope, name)?.version ?? 0) + 1
  return { policies: new Map([[policyId(scope, name), { versions: [{ ...policy, version }] }]]) }
}

/**
 * Returns cached lookups for the constraints of existing workloads: where each VM and replica may
 * be placed, and where each volume's writes are. Affinities are evaluated against the stored
 * placements, and do not follow simulated moves.
 */
export function placedRules(view: FleetView): PlacedRules {
  const { fleet, nodes, state } = view
  const rulesByVm = new Map<string, VmRules>()
  const copiesByVolume = new Map<string, VolumeCopies>()
  const vmMasks = createCompileCache()
  const volumeMasks = createCompileCache()

  // Without diskless clients, each VM's nodes depend on where its own replicas are.
  const lacksDisklessClients = nodes.some(needsLocalReplica)
  return {
    offline: Uint8Array.from(fleet.nodes, (_, node) =>
      Number(nodes[node]?.status.phase !== 'Online'),
    ),
    vm(name) {
      const record = state.virtualMachines.get(name)
      const rules =
        rulesByVm.get(name) ??
        (record ? vmRules(view, record, vmMasks, lacksDisklessClients) : UNCONSTRAINED)

      rulesByVm.set(name, rules)
      return rules
    },
    copies(name) {
      const copies = copiesByVolume.get(name) ?? copiesOf(view, state.volumes.get(name))
      copiesByVolume.set(name, copies)
      return copies
    },
    replicaConstraints: (name) => replicaConstraintsOf(view, state.volumes.get(name), volumeMasks),
  }
}

/** For capacity held on a node by an arriving or departing workload, which has no guarantee. */
const UNCONSTRAINED: VmRules = {
  nodes: undefined,
  locality: 'Ignored',
  failoverMode: 'None',
  priority: 0,
}

/** Compiles once per key, so that workloads with the same requirements share the result. */
type CompileCache = <T>(key: string, compile: () => T) => T

function createCompileCache(): CompileCache {
  const cache = new Map<string, unknown>()

  return <T>(key: string, compile: () => T) => {
    if (!cache.has(key)) cache.set(key, compile())
    return cache.get(key) as T
  }
}

/**
 * Derives the constraints for moving an existing VM in a simulation: its allowed nodes, data
 * locality, failover mode and priority. The mask of allowed nodes is compiled on first use, and is
 * shared through `cached` between VMs with the same requirements.
 */
function vmRules(
  view: FleetView,
  record: VirtualMachine,
  cached: CompileCache,
  lacksDisklessClients: boolean,
): VmRules {
  const { fleet } = view
  const { meta, spec, status } = record
  const { labels, name, uid } = meta

  const hasSingleReplica = (volume: string) => {
    const replicaPools = fleet.volumes.get(volume)?.pools
    return replicaPools !== undefined && replicaPools.length < 2
  }

  const volumes = status.disks.map(({ volume }) => volume)
  const usesSingleReplica = volumes.some(hasSingleReplica)

  // Single-replica volumes are left out of the node mask, because a drain can move them with the
  // VM. The required `locality` below keeps the VM with them instead.
  const multiReplicaVolumes = volumes.filter((volume) => !hasSingleReplica(volume))

  // VMs with equal settings share their allowed nodes, unless those depend on the individual VM, as
  // on the location of its replicas when it cannot use all of them as a diskless client.
  const demand = { ...movableDemandOf(view.state, record), volumes: multiReplicaVolumes }
  const isTiedByMask =
    demand.volumeLocality !== 'Required' &&
    volumesWithLocalAccess(view.state, multiReplicaVolumes).length > 0

  const needsOwnMask =
    lacksDisklessClients ||
    isTiedByMask ||
    hasIndividualConstraints(view, record, multiReplicaVolumes)

  const maskKeyParts = nodeRequirementsOf(view.state, record, multiReplicaVolumes)

  const compile = () => {
    const newVolumeNames: string[] = []
    return compileVm(view, { name, uid, labels }, demand, newVolumeNames)
  }

  // If capacity is reserved, a VM that needs local data must fail over to a node with its replicas.
  const reservesFailover = fleet.columns.some(({ reserve }) => reserve !== undefined)
  const failoverMode = reservesFailover && demand.volumeLocality === 'Required' ? 'Replica' : 'Any'

  return {
    get nodes() {
      return cached(
        needsOwnMask ? name : JSON.stringify(maskKeyParts),
        () => compile().request.nodes,
      )
    },
    whyNot(node) {
      // `mask.failed` holds the 1-based number of the first rule that rejects the node, or 0.
      const { mask, rules } = compile()
      return rules[mask.failed[node]! - 1]?.check(node) ?? null
    },
    locality: usesSingleReplica ? 'Required' : demand.volumeLocality,
    // A VM on a single-replica volume stops with it, regardless of failover capacity.
    failoverMode: usesSingleReplica ? 'None' : failoverMode,
    priority: spec.priority,
  }
}

/** Whether a VM's allowed nodes may differ from those of another VM with the same spec. */
function hasIndividualConstraints(
  { bound: workloadsConstrainingOthers, state }: FleetView,
  { meta, spec }: VirtualMachine,
  volumes: readonly string[],
): boolean {
  // Without DRBD, a volume ties the VM to the node that has the data.
  const allUseDrbd = volumes.every((volume) =>
    state.volumes.get(volume)?.status.replicas.some(({ drbdMinor }) => drbdMinor !== undefined),
  )

  const hasAssignedHardware = spec.compute.numaPolicy !== 'Any' || spec.compute.devices.length > 0

  // Any workload's group or anti-affinity rule might select this particular VM.
  const mayBeSelected = workloadsConstrainingOthers.size > 0
  return mayBeSelected || hasAssignedHardware || !allUseDrbd || sharesVolume(state, meta.name)
}

/** The settings of a VM that decide which nodes it may use, as the parts of a cache key. */
function nodeRequirementsOf(
  state: StateView,
  vm: VirtualMachine,
  replicatedVolumes: readonly string[],
): readonly unknown[] {
  const { meta, spec } = vm
  const networks = spec.interfaces.map(({ network, reservedBitsPerSecond = 0 }) => {
    const reservesBandwidth = reservedBitsPerSecond > 0
    return [network, reservesBandwidth]
  })

  const needsDrbd = replicatedVolumes.length > 0
  return [engineOf(state, vm), spec.compute, spec.rules, networks, meta.tenant, needsDrbd]
}

/** Collects the inputs for deciding whether a volume keeps every write after a failure. */
function copiesOf(view: FleetView, volume: Volume | undefined): VolumeCopies {
  if (!volume) return IN_SYNC

  const { fleet, state } = view
  const { replicas, retiredNodes = [], soleCopies = [] } = volume.status
  const staying = dataReplicas(volume)
  const poolRowOf = ({ node, pool }: Replica): number => view.poolRow(poolId(node, pool))

  return {
    // The replica state on an offline node is unknown; offline nodes are checked elsewhere.
    stale: staying.filter(({ phase }) => phase !== 'Ready' && phase !== 'Unknown').map(poolRowOf),
    leaving: replicas.filter((one) => isDiskful(one) && !staying.includes(one)).map(poolRowOf),
    copies: recordedCopies(volume),
    retiredCount: retiredNodes.length,
    soleCopies: soleCopies.map(({ node, remote = false }) => ({
      node: fleet.nodeRow(node),
      remote,
      vm: hasUnguardedWrites(state, volume) ? vmUsing(state, volume, node) : undefined,
    })),
  }
}

/** Whether the volume's class lets a write complete on one disk. */
function hasUnguardedWrites(state: StateView, volume: Volume): boolean {
  const protocol = state.classes.get(volume.spec.storageClass)?.spec.replication?.protocol
  return protocol === 'A' || quorumModeOf(state, volume) === 'Off'
}

function vmUsing(state: StateView, { meta }: Volume, node: string): string | undefined {
  return [...state.nodeIndex.vmsOn(node)].find((name) =>
    state.virtualMachines.get(name)?.status.disks.some(({ volume }) => volume === meta.name),
  )
}

/**
 * The allowed pools and failure domain rules for a new replica of an existing volume. A volume
 * without a record is unconstrained.
 */
function replicaConstraintsOf(
  view: FleetView,
  record: Volume | undefined,
  cached: CompileCache,
): ReplicaConstraints {
  if (!record) return { pools: undefined, spread: [] }

  const { labels, name, uid } = record.meta
  const demand = demandOfVolume(record)

  // Volumes that differ only in size share a cache entry, unless any workload has a group or
  // anti-affinity rule (`view.bound`), which might select this particular volume.
  const needsOwnMask = view.bound.size > 0
  const sectorBytes = volumeSectorBytes(view.state, record)
  const sharedKey = JSON.stringify({ ...demand, sizeBytes: 0, sectorBytes })
  const key = needsOwnMask ? `volume/${name}` : sharedKey
  return cached(key, () => compileVolume(view, { name, uid, labels }, demand).request)
}

const BRIEF = { explain: false }

/**
 * Compiles the scheduler request for a hypothetical VM or volume of a flavor, called `name`.
 * `possible` is false if its rules contradict each other. Raises the errors of `compileVm`.
 */
export function compileFlavor(view: FleetView, { demand }: Flavor, name: string): CompiledFlavor {
  const subject = { name, uid: name }
  if (demand.type === 'Volume') {
    const volume = compileVolume(view, subject, demand.volume)
    return {
      type: 'Volume',
      possible: volume.contradictions.length === 0,
      request: volume.request,
      seed: volume.seed,
      report(fleet, choice) {
        // A choice lists the pools of each new volume, and this flavor has just one volume.
        const replicaPools = choice?.pools[0] ?? []
        return volumeReport(view, fleet, volume, replicaPools, BRIEF)
      },
    }
  }

  const { compute, newVolumes } = demand.virtualMachine
  const newVolumeNames = newVolumes.map((_, index) => `${name}-${index}`)
  const vm = compileVm(view, subject, demand.virtualMachine, newVolumeNames)
  return {
    type: 'Machine',
    possible: vm.contradictions.length === 0,
    request: vm.request,
    report: (fleet, choice) => vmReport(view, fleet, vm, compute, choice, BRIEF),
  }
}
