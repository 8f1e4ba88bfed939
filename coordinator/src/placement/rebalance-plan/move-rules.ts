/** Derives the rebalance constraints of each VM and volume from its record. */
import {
  isDiskful,
  isPersistentVolume,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Fleet } from '../fleet/index.ts'
import type { MoveRules } from '../rebalance-search/index.ts'
import { type CompiledVm, type CompiledVolume, compileVm, compileVolume } from '../rules/index.ts'
import { demandOfVm, demandOfVolume, type FleetView } from '../view/index.ts'
import { preferenceLimits } from './preferences.ts'

/**
 * The rules of a view. Required affinities are judged as the other workloads are now; a move that
 * breaks such a rule because of an earlier move is found out before it begins, and skipped.
 */
export function moveRules(view: FleetView): MoveRules {
  const { state } = view
  const { hasPeers, narrow } = preferenceLimits(view)
  const vms = new Map<string, CompiledVm>()
  const volumes = new Map<string, CompiledVolume>()

  function vm(name: string): CompiledVm | undefined {
    const record = state.virtualMachines.get(name)
    const known = vms.get(name)
    if (known || !record) return known

    const compiled = compileVm(view, record.meta, demandOfVm(record), [])
    vms.set(name, compiled)
    return compiled
  }

  function volume(name: string): CompiledVolume | undefined {
    const record = state.volumes.get(name)
    const known = volumes.get(name)
    if (known || !record) return known

    const compiled = compileVolume(view, record.meta, demandOfVolume(record))
    volumes.set(name, compiled)
    return compiled
  }

  return {
    vmNodes: (name, fleet) => narrow({ kind: 'VirtualMachine', name }, vm(name)?.mask.open, fleet),
    volumePools: (name, fleet) => narrow({ kind: 'Volume', name }, volume(name)?.mask.open, fleet),
    volumeSpread: (name) => volume(name)?.request.spread ?? [],
    locality(name) {
      const locality = vm(name)?.request.locality ?? 'Ignored'
      return locality === 'Preferred' && usesLocalReplicas(state, name) ? 'Required' : locality
    },
    failoverMode: (name) => vm(name)?.request.failoverMode ?? 'None',
    dynamic: (name) =>
      hasPeers({ kind: 'VirtualMachine', name }) || hasPeers({ kind: 'Volume', name }),
  }
}

/** Such replicas cannot move until the VM has migrated to another replica's node. */
function usesLocalReplicas(state: StateView, name: string): boolean {
  const { disks, node, phase } = state.virtualMachines.get(name)!.status
  const isLocal = (volume: string): boolean =>
    state.volumes.get(volume)?.status.replicas.some((one) => one.node === node && isDiskful(one)) ??
    false

  return phase === 'Running' && disks.every(({ volume }) => isLocal(volume))
}

/** A fleet in which everything that cannot move at present is pinned. */
export function withImmovablePinned({ fleet, state }: FleetView): Fleet {
  const clone = fleet.clone()
  for (const volume of fleet.volumes.values()) {
    const record = state.volumes.get(volume.name)
    if (!volume.pinned && !(record && canMoveVolume(state, record))) {
      clone.putVolume({ ...volume, pinned: true })
    }
  }

  for (const vm of fleet.vms.values()) {
    const record = state.virtualMachines.get(vm.name)
    if (!vm.pinned && !(record && canMoveVm(record))) clone.putVm({ ...vm, pinned: true })
  }

  return clone
}

/** Whether the replicas of a volume may move at all: all are healthy, and none is moving. */
function canMoveVolume(state: StateView, volume: Volume): boolean {
  const { spec, status } = volume
  const isBeingTaken = (name: string) => state.snapshots.get(name)?.status.phase === 'Pending'
  const diskful = status.replicas.filter(({ role }) => role === 'Diskful')
  return (
    status.move === undefined &&
    ![...state.nodeIndex.snapshotsOf(volume.meta.name)].some(isBeingTaken) &&
    status.actualSizeBytes === spec.sizeBytes &&
    diskful.every(
      ({ drbdNodeId, node, phase }) =>
        phase === 'Ready' && (drbdNodeId !== undefined || canMoveOffline(state, volume, node)),
    )
  )
}

/** A rebalance takes an unreplicated volume offline only if no VM or pod could want to start. */
function canMoveOffline(state: StateView, volume: Volume, node: string): boolean {
  const isClaimed = state.nodeIndex.vmsOf(volume.meta.name).size > 0 || isPersistentVolume(volume)
  return !isClaimed && state.nodes.get(node)?.status.transferAddress !== undefined
}

/** Whether a VM can move without being stopped. */
function canMoveVm({ spec, status }: VirtualMachine): boolean {
  const { conditions, phase } = status
  if (spec.evictionPolicy === 'Block' || phase === 'Unknown' || phase === 'Stopping') return false

  const isStuck = conditions.some(
    ({ status: truth, type }) => type === 'LiveMigratable' && truth === 'False',
  )

  return phase !== 'Running' || !isStuck
}
