/** Derives the rebalance constraints of each VM and volume from its record. */

import {
  isDiskful,
  isPersistentVolume,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { type StateView, volumesWithLocalAccess } from '../../state/index.ts'
import type { Fleet } from '../fleet/index.ts'
import type { MoveRules } from '../rebalance-search/index.ts'
import {
  type CompiledVm,
  type CompiledVolume,
  compileVm,
  compileVolume,
  movableDemandOf,
} from '../rules/index.ts'
import { demandOfVm, demandOfVolume, type FleetView } from '../view/index.ts'
import { preferenceLimits } from './preferences.ts'

/**
 * Returns lookups that tell the rebalance search where each VM and volume may move. A workload's
 * rules are compiled on first use. Required affinities are evaluated against current placements,
 * not planned placements; a move that violates one because of an earlier move is detected before it
 * starts, and skipped.
 */
export function moveRules(view: FleetView, replicasMayMove: boolean): MoveRules {
  const { state } = view
  const { hasPeers, narrow: narrowByPreferences } = preferenceLimits(view)
  const vmCache = new Map<string, CompiledVm>()
  const volumeCache = new Map<string, CompiledVolume>()

  function compiledVm(name: string): CompiledVm | undefined {
    const cached = vmCache.get(name)
    if (cached) return cached

    const record = state.virtualMachines.get(name)
    if (!record) return undefined

    const demand = replicasMayMove ? movableDemandOf(state, record) : demandOfVm(record)
    const compiled = compileVm(view, record.meta, demand, [])
    vmCache.set(name, compiled)
    return compiled
  }

  function compiledVolume(name: string): CompiledVolume | undefined {
    const cached = volumeCache.get(name)
    if (cached) return cached

    const record = state.volumes.get(name)
    if (!record) return undefined

    const compiled = compileVolume(view, record.meta, demandOfVolume(record))
    volumeCache.set(name, compiled)
    return compiled
  }

  return {
    vmNodes: (name, fleet) =>
      narrowByPreferences({ kind: 'VirtualMachine', name }, compiledVm(name)?.mask.open, fleet),
    volumePools: (name, fleet) =>
      narrowByPreferences({ kind: 'Volume', name }, compiledVolume(name)?.mask.open, fleet),
    volumeSpread: (name) => compiledVolume(name)?.request.spread ?? [],
    locality(name) {
      // A running VM that prefers local replicas and has them must keep them.
      const locality = compiledVm(name)?.request.locality ?? 'Ignored'
      if (locality === 'Preferred' && usesLocalReplicas(state, name)) return 'Required'

      // With local and remote volumes, the mask alone would let a replica leave the VM's node.
      const disks = compiledVm(name)?.attached ?? []
      return volumesWithLocalAccess(state, disks).length > 0 ? 'Required' : locality
    },
    failoverMode: (name) => compiledVm(name)?.request.failoverMode ?? 'None',
    // The allowed nodes of a workload with preferred affinities change as its peers move.
    dynamic: (name) =>
      hasPeers({ kind: 'VirtualMachine', name }) || hasPeers({ kind: 'Volume', name }),
  }
}

/**
 * Whether a running VM has a replica of each disk on its own node. Such replicas cannot move until
 * the VM has migrated to another replica's node.
 */
function usesLocalReplicas(state: StateView, name: string): boolean {
  const { disks, node, phase } = state.virtualMachines.get(name)!.status
  const isLocal = (volume: string): boolean =>
    state.volumes
      .get(volume)
      ?.status.replicas.some((replica) => replica.node === node && isDiskful(replica)) ?? false

  return phase === 'Running' && disks.every(({ volume }) => isLocal(volume))
}

/** Clones the fleet, and pins the VMs and volumes that currently cannot move. */
export function withImmovablePinned({ fleet, state }: FleetView): Fleet {
  const clone = fleet.clone()
  for (const volume of fleet.volumes.values()) {
    if (volume.pinned) continue

    const record = state.volumes.get(volume.name)
    if (!record || !canMoveVolume(state, record)) clone.putVolume({ ...volume, pinned: true })
  }

  for (const vm of fleet.vms.values()) {
    if (vm.pinned) continue

    const record = state.virtualMachines.get(vm.name)
    if (!record || !canMoveVm(record)) clone.putVm({ ...vm, pinned: true })
  }

  return clone
}

/** Whether a volume's replicas may move: all are ready, and no move, snapshot or resize runs. */
function canMoveVolume(state: StateView, volume: Volume): boolean {
  const { spec, status } = volume
  if (status.move !== undefined) return false

  const isSnapshotPending = (name: string) => state.snapshots.get(name)?.status.phase === 'Pending'
  if ([...state.nodeIndex.snapshotsOf(volume.meta.name)].some(isSnapshotPending)) return false

  const isResizing = status.actualSizeBytes !== spec.sizeBytes
  if (isResizing) return false

  return status.replicas.filter(isDiskful).every(({ drbdNodeId, node, phase }) => {
    const usesDrbd = drbdNodeId !== undefined
    return phase === 'Ready' && (usesDrbd || canMoveOffline(state, volume, node))
  })
}

/**
 * Whether a rebalance may move a volume without DRBD, which is unavailable while it is copied. No
 * VM or Kubernetes PersistentVolume may refer to it, because a VM or pod could need it at any time.
 * Its node must also have an address for the data transfer.
 */
function canMoveOffline(state: StateView, volume: Volume, node: string): boolean {
  const isClaimed = state.nodeIndex.vmsOf(volume.meta.name).size > 0 || isPersistentVolume(volume)
  return !isClaimed && state.nodes.get(node)?.status.transferAddress !== undefined
}

/** Whether a VM can move without being stopped. */
function canMoveVm({ spec, status }: VirtualMachine): boolean {
  const { conditions, phase } = status
  if (spec.evictionPolicy === 'Block' || phase === 'Unknown' || phase === 'Stopping') return false

  const cannotLiveMigrate = conditions.some(
    ({ status: conditionStatus, type }) => type === 'LiveMigratable' && conditionStatus === 'False',
  )

  const needsLiveMigration = phase === 'Running'
  return !(needsLiveMigration && cannotLiveMigrate)
}
