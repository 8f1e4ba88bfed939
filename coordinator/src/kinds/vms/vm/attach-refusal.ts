/** Explains why a starting VM is held back. Its node only knows that it is waiting. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Condition, VirtualMachine } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { awaitsCurrentReplica } from '../../storage/replica/diskless-writers.ts'
import { whyMembershipFrozen } from '../../storage/replica/membership.ts'
import { decideAttachVolume, isReplicated } from '../../storage/volume/attach.ts'
import { awaitsQuorumOverride } from '../../storage/volume/attach-quorum.ts'
import { LIBVIRT } from './libvirt.ts'
import { offlineHolderOf, whyNoQuorumFailover } from './quorum-failover.ts'

type DerivedCondition = Omit<Condition, 'lastTransitionAt'>

const ATTACH_REFUSED = 'AttachRefused'

/** Whether the VM's stored Ready condition says that a volume attachment was refused. */
export function showsAttachRefusal({ status }: VirtualMachine): boolean {
  return status.conditions.some(({ reason }) => reason === ATTACH_REFUSED)
}

/** The VM's replicated volumes that have yet to be attached on its node. */
export function unattachedVolumes(state: StateView, { status }: VirtualMachine): readonly string[] {
  return status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []
    if (awaitsCurrentReplica(state, record, status.node)) return volume

    const isAttached = record.status.attachments?.some(
      (attachment) => attachment.node === status.node,
    )

    return isAttached && !awaitsQuorumOverride(state, record, status.node) ? [] : volume
  })
}

/** Adds the cause of a blocked start to a Starting condition. Other conditions are unchanged. */
export function withStartObstacle(
  state: StateView,
  vm: VirtualMachine,
  condition: DerivedCondition,
  now: number,
): DerivedCondition {
  const { engine, node } = vm.status
  if (condition.reason !== 'Starting' || engine?.name !== LIBVIRT) return condition

  // Until the new placement is stored, an attach would be refused in favor of the previous node.
  if (state.virtualMachines.get(vm.meta.name)?.status.node !== node) return condition

  for (const volume of unattachedVolumes(state, vm)) {
    // Waiting for a new volume is part of a normal start.
    if (!state.volumes.get(volume)!.status.initialized) continue

    const message = whyAttachRefused(state, volume, node, now)
    if (message !== undefined) return { ...condition, reason: ATTACH_REFUSED, message }
  }

  const holder = offlineHolderOf(state, vm)
  if (holder === undefined) return condition

  // The wait ends under the same conditions as a failover from that node.
  const obstacle = whyNoQuorumFailover(state, { ...vm, status: { ...vm.status, node: holder } })
  const message = `${holder} is offline and may still run the VM${obstacle ? `: ${obstacle}` : ''}; if it is off: keelson node confirm-off ${holder}`
  return { ...condition, message }
}

/** Runs the real attach decision and discards its writes, so that every refusal is covered. */
function whyAttachRefused(
  state: StateView,
  volume: string,
  node: string,
  now: number,
): string | undefined {
  const stamp = { now, actor: 'controller/carriers', uid: '' }

  try {
    decideAttachVolume(state, {
      type: 'AttachVolume',
      stamp,
      volume,
      node,
      sharedMs: 0,
      force: false,
    })

    return undefined
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    // Fencing the previous writer is not enough if no replica is known to have its writes.
    const nextObstacle =
      error.reason === 'in-use' && whyMembershipFrozen(state, state.volumes.get(volume)!)

    const furtherDetails = nextObstacle
      ? [`also, ${nextObstacle.problem}`, nextObstacle.remedy]
      : []

    return [error.message, ...error.details, ...furtherDetails].join('; ')
  }
}
