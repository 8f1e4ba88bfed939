/**
 * Finishes the stop or deletion of a VM whose node is offline, and so cannot confirm it. This needs
 * the same proof as a failover, because the VM's disks and addresses become free for other uses.
 */

import type { VirtualMachine } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { includeDecision } from '../../common/compose.ts'
import { findVm } from '../../common/lookup.ts'
import { releaseVolume } from '../../storage/volume/deferred-detach.ts'
import { isWriterFencedOrOutvoted } from '../../storage/volume/exclusive-access.ts'
import { LIBVIRT } from './libvirt.ts'
import { recordQuorumLoss } from './migration.ts'
import { asStoppingOnOfflineNode, isHaltedOrDeleted } from './pending-stop.ts'
import { refuseVm, withoutPlacement } from './place.ts'
import { whyNoQuorumFailover } from './quorum-failover.ts'
import { decideReportVirtualMachine } from './report.ts'
import { isOnPoweredOffNode } from './stop-candidates.ts'
import { emitHaltedEvent } from './update.ts'

/** Records that a VM's guest has ended on its fenced node. FAILED_PRECONDITION without proof. */
export function decideFinishVmStop(
  state: StateView,
  { isOutvoted, name, stamp }: CommandOf<'FinishVmStop'>,
): Decision {
  const stored = findVm(state, name)
  const vm = asStoppingOnOfflineNode(state, stored)
  if (!vm) refuseVm(name, 'is not being stopped on an offline node')

  // The guest may have reached the target. The migration fails within the failover delay.
  const { engine, node, targetNode } = vm.status
  if (targetNode !== '') refuseVm(name, `may have migrated to ${targetNode}`)

  const isFencedByQuorum = isOutvoted && !whyNoQuorumFailover(state, vm)
  if (!isFencedByQuorum && !isOnPoweredOffNode(state, vm)) {
    refuseVm(name, `is on ${node}, which is offline: it may still run there`)
  }

  const draft = createDraft(state, stamp)
  if (isFencedByQuorum) recordQuorumLoss(draft, vm)

  // Only Kubernetes can remove a KubeVirt guest's pod and detach its volumes. The layer has it do
  // that once the VM has no node, as after a failover, and then reports the end of the guest.
  if (engine?.name !== LIBVIRT) {
    draft.put('virtualMachine', name, withoutPlacement(state, stored, stamp.now))
    emitHaltedEvent(draft, `vm/${name}`, node)
    return draft.decision({ name })
  }

  releaseVolumes(draft, vm)

  // Record what the node would have reported. It keeps a VM whose run policy is Manual, and removes
  // any other. Its assignment stays, so that it still gets that order if it returns.
  const stopped = { name: LIBVIRT, phase: 'Stopped', node: '', message: '', addresses: [] } as const
  const report = isHaltedOrDeleted(vm) ? {} : { report: stopped }
  includeDecision(draft, (released) =>
    decideReportVirtualMachine(released, { type: 'ReportVirtualMachine', stamp, name, ...report }),
  )

  return draft.decision({ name })
}

/** Detaches the VM's volumes from its fenced node, except those of other VMs there. */
function releaseVolumes(draft: Draft, { meta, status }: VirtualMachine): void {
  const { state } = draft
  const { node } = status

  const isOtherVmOnNode = (name: string): boolean => {
    const other = state.virtualMachines.get(name)!.status
    return name !== meta.name && other.node === node && other.engine !== undefined
  }

  for (const disk of status.disks) {
    const volume = state.volumes.get(disk.volume)
    if (!volume || [...state.nodeIndex.vmsOf(disk.volume)].some(isOtherVmOnNode)) continue

    // The proof by quorum covers only the disks that the VM writes to.
    if (isWriterFencedOrOutvoted(state, volume, node)) {
      releaseVolume(draft, disk.volume, node, 'VmLeft')
    }
  }
}
