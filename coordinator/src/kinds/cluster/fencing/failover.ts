/** Predicts whether a VM would restart elsewhere if its node failed now. */
import { KeelsonError } from '@keelson/shared/errors'
import type { FailoverVerdict, VirtualMachine } from '@keelson/shared/model'
import { sharesVolume } from '../../../placement/index.ts'
import { needsQuorum, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { findVmHold } from '../../common/vm-holds.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { whyTiedToNode } from '../../vms/vm/pending-stop.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { placeExistingVm } from '../../vms/vm/place.ts'
import { hasSelfFencing } from '../../vms/vm/quorum-failover.ts'
import type { ControlPlane } from '../node/control-plane.ts'
import { exceedsOfflineLimit } from './policy.ts'
import { type TakeoverObstacle, whyNoSurvivor } from './survivor.ts'
import { lossOf, type NodeLoss } from './volume-loss.ts'

const DISK_PROBLEMS: Readonly<Record<TakeoverObstacle, string>> = {
  NoCurrentReplica: 'has no up-to-date replica on another online node',
  SoleCopy: "may have its newest writes only on the VM's node",
  NoVolumeQuorum: 'would have too few replicas left to prove that they have every write',
}

/**
 * Whether the VM would fail over if its node failed now; undefined for a VM without a node. Runs
 * the scheduler, so it is too slow for lists. Tenants read the message, which therefore names no
 * BMC and no other workload.
 */
export function failoverVerdict(
  state: StateView,
  vm: VirtualMachine,
  plane: ControlPlane,
): FailoverVerdict | undefined {
  const { node } = vm.status
  if (node === '') return undefined
  return verdictOnLoss(state, vm, lossOf(plane, [node]), () => fitsElsewhere(state, vm))
}

/**
 * Predicts whether the VM would restart automatically on another node after a loss that includes
 * its own node. The verdict names the first obstacle, or else the mechanism that makes the restart
 * safe. `hasCapacity` tells whether another node can take the VM.
 */
export function verdictOnLoss(
  state: StateView,
  vm: VirtualMachine,
  { keepsControlPlane, nodes: lostNodes }: NodeLoss,
  hasCapacity: () => boolean,
): FailoverVerdict {
  const { node } = vm.status
  const notMovableReason = whyNotMovable(state, vm)
  if (notMovableReason) return noFailover('NotMovable', notMovableReason)

  const notReplicatedReason = whyNotReplicated(state, vm, lostNodes)
  if (notReplicatedReason) return noFailover('NotReplicated', notReplicatedReason)

  if (sharesVolume(state, vm.meta.name)) {
    return noFailover(
      'NoCapacity',
      'it shares a volume with other VMs, and restarts only if it fits on the node that the first of them gets',
    )
  }

  if (!hasCapacity()) {
    return noFailover(
      'NoCapacity',
      'no other node has the capacity and satisfies its placement rules',
    )
  }

  // Missing fencing comes last, because an administrator can make up for it.
  if (!keepsControlPlane) {
    return noFailover('NoControlPlane', "the control plane fails with the VM's node")
  }

  // The VM may restart only once the old guest can no longer write. Either power fencing or the
  // loss of DRBD quorum ensures that.
  const fencingObstacle = whyNoFencing(state, node, lostNodes)
  if (!fencingObstacle) {
    return { automatic: true, reason: 'Fencing', message: `after ${node} is fenced` }
  }

  if (isProtectedByQuorum(state, vm)) {
    return { automatic: true, reason: 'Quorum', message: `after ${node} has lost DRBD quorum` }
  }

  return noFailover('NoFencing', `${fencingObstacle}, and DRBD quorum does not protect the VM`)
}

function noFailover(reason: string, message: string): FailoverVerdict {
  return { automatic: false, reason, message }
}

/** Why the VM's own state or policy rules out a failover; undefined if they allow it. */
function whyNotMovable(state: StateView, vm: VirtualMachine): string | undefined {
  const { meta, spec, status } = vm
  if (meta.deletionRequestedAt !== undefined) return 'it is being deleted'
  if (!needsPlacement(spec)) return 'it is being stopped'

  const tie = whyTiedToNode(vm)
  if (tie) return tie

  // `engine` is set once libvirt or KubeVirt has reported on the VM.
  if (status.engine) return undefined

  const startBlocker = findVmHold(state, vm)
  return startBlocker?.message ?? 'it has not started yet'
}

/** Why the VM's disks would not survive the loss of the nodes; undefined if they all would. */
function whyNotReplicated(
  state: StateView,
  { status }: VirtualMachine,
  lostNodes: readonly string[],
): string | undefined {
  if (status.disks.length === 0) return 'it has no replicated disk'

  for (const disk of status.disks) {
    const volume = state.volumes.get(disk.volume)
    const obstacle = volume ? whyNoSurvivor(state, volume, lostNodes) : 'NoCurrentReplica'
    if (obstacle) return `disk "${disk.name}" ${DISK_PROBLEMS[obstacle]}`
  }

  return undefined
}

/** Whether the scheduler finds another node to which the VM could fail over. */
function fitsElsewhere(state: StateView, vm: VirtualMachine): boolean {
  try {
    const limits = { excludedNodes: [vm.status.node], isFailover: true }
    const explain = false
    return placeExistingVm(state, vm, limits, explain).node !== ''
  } catch (error) {
    // The scheduler rejects contradictory rules, such as excluding the only allowed node.
    if (error instanceof KeelsonError) return false
    throw error
  }
}

/**
 * Why the named node would not be powered off automatically if all `lostNodes` failed together.
 * Returns undefined if it would be, or is already confirmed to be off.
 */
export function whyNoFencing(
  state: StateView,
  name: string,
  lostNodes: readonly string[],
): string | undefined {
  const node = state.nodes.get(name)
  if (currentOffConfirmation(node)) return undefined

  const power = node?.status.power
  if (!power) return `no fencer is configured for ${name}`
  if (!power.automatic) return `automatic fencing is disabled for ${name}`
  if (power.poweredOnAt !== undefined) return `${name} is not fenced while it boots`
  if (power.problem !== '') return `${name} fails its fencing check`
  return exceedsOfflineLimit(state, ...lostNodes)
    ? 'too many nodes are offline for fencing'
    : undefined
}

/**
 * Whether DRBD quorum makes a failover safe without power fencing: the VM's agent stops the guest
 * when it loses quorum, and every writable volume reports that loss.
 */
function isProtectedByQuorum(state: StateView, vm: VirtualMachine): boolean {
  const writableVolumes = vm.spec.disks
    .filter(({ readOnly }) => !readOnly)
    .map((disk) => state.volumes.get(volumeOf(disk)))

  return (
    hasSelfFencing(state, vm) &&
    writableVolumes.length > 0 &&
    writableVolumes.every((volume) => volume !== undefined && needsQuorum(state, volume))
  )
}
