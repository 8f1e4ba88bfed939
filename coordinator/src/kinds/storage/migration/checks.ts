/** Checks whether a volume can be copied to other replicas, and finds the node that does it. */

import { alignUp, formatSize, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas, poolId, type StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/index.ts'
import { refuseVolume, refuseVolumeInUse } from '../../common/refuse.ts'
import { canReachVolume, isAtRest } from '../../common/vm-holds.ts'
import { isUsedOn } from '../replica/unreachable-node.ts'

/** The node that copies a volume's data during a storage migration. */
export interface Copier {
  readonly node: string
  /** The running VM whose QEMU makes the copy; absent for an offline copy. */
  readonly vm?: string
}

/** The default extent size of LVM, and a multiple of the block size of ZFS volumes. */
const EXTENT_BYTES = 4 * 2 ** 20

/** The VMs that use the volume, or may start to use it without a further request. */
export function activeVmsOf(state: StateView, { meta }: Volume): readonly string[] {
  return [...state.nodeIndex.vmsOf(meta.name)]
    .sort()
    .filter((name) => !isAtRest(state, state.virtualMachines.get(name)!))
}

/**
 * Chooses the node that copies a volume in a storage migration: the node of the running VM that
 * uses it, whose QEMU mirrors new writes, or else a replica's node, if possible one of the
 * `targetNodes`. Raises
 * FAILED_PRECONDITION if anything else may write to the volume, because the copy would miss that.
 */
export function findCopier(
  state: StateView,
  volume: Volume,
  targetNodes: readonly string[] = [],
): Copier {
  const [vm, secondVm] = activeVmsOf(state, volume)
  if (secondVm !== undefined) {
    refuseVolumeInUse(
      volume,
      `is shared by VMs "${vm}" and "${secondVm}"`,
      'stop all but one of them',
    )
  }

  const isLive = vm !== undefined
  const replicas = dataReplicas(volume)
  const holder = replicas.find((replica) => targetNodes.includes(replica.node)) ?? replicas[0]!
  const node = isLive ? nodeOfGuest(state, volume, vm) : holder.node
  const isOnVmNode = (replica: Replica) => isLive && replica.node === node

  // The caller has already refused a volume with an unready replica on an offline node.
  const otherWriter = volume.status.replicas.find(
    (replica) =>
      !isOnVmNode(replica) && isOnline(state, replica.node) && isUsedOn(volume, replica.node),
  )
  if (otherWriter) {
    refuseVolumeInUse(
      volume,
      `is attached on ${otherWriter.node}, and only the disk of a libvirt VM can be migrated while in use`,
      `stop its user, then run: keelson volume detach ${volume.meta.name} --node ${otherWriter.node}`,
    )
  }

  return isLive ? { node, vm } : { node }
}

/**
 * The node on which the VM runs. Raises FAILED_PRECONDITION unless it is running under libvirt,
 * which a live copy of its disk requires.
 */
function nodeOfGuest(state: StateView, volume: Volume, vm: string): string {
  const { spec, status } = state.virtualMachines.get(vm)!
  const { engine, node, phase } = status
  const isRunning =
    engine?.phase === 'Running' && isOnline(state, node) && spec.runPolicy !== 'Halted'
  if (isRunning && engine.name === 'libvirt') return node

  const stopCommand =
    spec.runPolicy === 'Manual' ? `update ${vm} --run-policy halted` : `stop ${vm}`

  return refuseVolumeInUse(
    volume,
    `cannot be migrated live: VM "${vm}" ${isRunning ? `runs on ${engine.name}` : `is ${phase}`}`,
    `to migrate it offline, first run: keelson vm ${stopCommand}`,
  )
}

/** Raises FAILED_PRECONDITION if a VM could not reach the new replicas from its assigned node. */
export function requireReachable(state: StateView, migrated: Volume): void {
  for (const name of state.nodeIndex.vmsOf(migrated.meta.name)) {
    const vm = state.virtualMachines.get(name)!
    const { node } = vm.status

    if (node !== '' && !canReachVolume(state, vm, migrated, node)) {
      refuseVolume(
        migrated,
        `is used by VM "${name}" on ${node}, which requires a local replica`,
        `to move both: keelson vm migrate ${name} --to NODE --with-local-disks`,
      )
    }
  }
}

/**
 * Raises FAILED_PRECONDITION if the old and new block devices of a migration could differ in size.
 * LVM and ZFS round a device's size up, whereas files and DRBD devices have the exact size.
 */
export function requireEqualSizes(
  state: StateView,
  volume: Volume,
  target: readonly Replica[],
): void {
  const { meta, spec } = volume

  const isRounded = ({ drbdNodeId, node, pool }: Replica): boolean => {
    const usesDrbd = drbdNodeId !== undefined
    return !usesDrbd && !state.pools.get(poolId(node, pool))?.spec.kind.startsWith('FILE')
  }

  const alignedBytes = alignUp(spec.sizeBytes, EXTENT_BYTES)
  if (alignedBytes === spec.sizeBytes) return

  const oldAndNewReplicas = [...dataReplicas(volume), ...target]
  if (!oldAndNewReplicas.some(isRounded)) return

  refuseVolume(
    volume,
    `cannot be migrated from or to LVM or ZFS: its size is not a multiple of ${formatSize(EXTENT_BYTES)}`,
    `fix: keelson volume update ${meta.name} --size ${alignedBytes / 2 ** 20}MiB`,
  )
}
