/** Explains why a starting VM is held back. Its node only knows that it is waiting. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Condition, VirtualMachine } from '@keelson/shared/model'
import { isReplicated, replicaNodes, type StateView } from '../../../state/index.ts'
import { decideAttachVolume } from '../../storage/volume/attach.ts'
import { awaitsCurrentReplica, remedyForNoData } from '../../storage/volume/attach-checks.ts'
import { LIBVIRT } from './libvirt.ts'
import { offlineHolderOf, whyNoQuorumFailover } from './quorum-failover.ts'

type DerivedCondition = Omit<Condition, 'lastTransitionAt'>

const ATTACH_REFUSED = 'AttachRefused'

/** Whether the VM's stored Ready condition says that a volume attachment was refused. */
export function showsAttachRefusal({ status }: VirtualMachine): boolean {
  return status.conditions.some(({ reason }) => reason === ATTACH_REFUSED)
}

/**
 * The VM's replicated volumes that have yet to be attached on its node. An existing attachment does
 * not count while it waits for an up-to-date replica.
 */
export function unattachedVolumes(state: StateView, { status }: VirtualMachine): readonly string[] {
  return status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []
    if (awaitsCurrentReplica(state, record, status.node)) return volume

    const isAttached = record.status.attachments?.some(
      (attachment) => attachment.node === status.node,
    )

    return isAttached ? [] : volume
  })
}

/**
 * If the condition says that a libvirt VM is Starting, adds the reason why the start is blocked: a
 * volume cannot be attached, or an offline node may still run the VM. Otherwise returns the
 * condition unchanged.
 */
export function withStartObstacle(
  state: StateView,
  vm: VirtualMachine,
  condition: DerivedCondition,
  now: number,
): DerivedCondition {
  const { engine, node } = vm.status
  if (condition.reason !== 'Starting' || engine?.name !== LIBVIRT) return condition

  // `vm` may have a new node that is not stored yet. A trial attach would then be refused merely
  // because the stored VM is still on its previous node.
  if (state.virtualMachines.get(vm.meta.name)?.status.node !== node) return condition

  for (const volume of unattachedVolumes(state, vm)) {
    // Waiting for a new volume is part of a normal start.
    if (!state.volumes.get(volume)!.status.initialized) continue

    const message = whyAttachRefused(state, volume, node, now)
    if (message !== undefined) return { ...condition, reason: ATTACH_REFUSED, message }
  }

  const holder = offlineHolderOf(state, vm)
  if (holder === undefined) return condition

  // The VM may start as soon as a failover from the offline node would be safe. To learn what
  // prevents that, check the VM as if it were still on that node.
  const obstacle = whyNoQuorumFailover(state, { ...vm, status: { ...vm.status, node: holder } })
  const message = `${holder} is offline and may still run the VM${obstacle ? `: ${obstacle}` : ''}; if it is off: keelson node confirm-off ${holder}`
  return { ...condition, message }
}

/**
 * Why the volume cannot be attached on the node; undefined if it can. Runs the real attach decision
 * and discards its writes, so that every possible refusal is covered.
 */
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
      // An exclusive attachment, without dual-primary mode.
      sharedMs: 0,
      force: false,
    })

    return undefined
  } catch (error) {
    if (!(error instanceof KeelsonError)) throw error

    const refusal = [error.message, ...error.details].join('; ')
    const record = state.volumes.get(volume)!
    const isAboutOwnData =
      error.reason === 'breaks-redundancy' && replicaNodes(record).includes(node)

    // Whatever else stands in the way, some replica must be known to have every write. Report that
    // second obstacle right away.
    const further = isAboutOwnData ? [] : remedyForNoData(state, record)
    const isNamed = further.length === 0 || error.details.includes(further.at(-1)!)
    return isNamed ? refusal : `${refusal}; also, ${further.join('; ')}`
  }
}
