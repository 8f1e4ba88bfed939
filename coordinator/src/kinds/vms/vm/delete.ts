/**
 * Deletes a VM and the volumes created with it. A VM that an engine knows is stopped first; its
 * record stays until the engine has removed it and its volumes are detached.
 */

import { KeelsonError } from '@keelson/shared/errors'
import { sameData, type VirtualMachine } from '@keelson/shared/model'
import { failOperations, requireNoConflict } from '../../../operations/index.ts'
import {
  createDraft,
  type Draft,
  deletingTenantOf,
  type StateView,
  type VmRecord,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refuseKubernetesOwned } from '../../common/kubernetes-owned.ts'
import { findVm, findVolume, isOnline } from '../../common/lookup.ts'
import { refuseProtected } from '../../common/protection.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { releaseFloatingIps } from '../../networks/network/floating-ips.ts'
import {
  blockingSnapshots,
  refuseAttached,
  refuseWithSnapshots,
} from '../../storage/replica/busy.ts'
import { isUsedOn } from '../../storage/replica/unreachable-node.ts'
import { detachFrom } from '../../storage/volume/attach.ts'
import { markDeleting } from '../../storage/volume/volume.ts'
import { detachRemovedDisks } from './hotplug.ts'
import { withDerivedStatus } from './place.ts'
import { refuseUnreachableGuest } from './unfenced.ts'
import { newVolumesOf } from './volumes.ts'

/** Deletes a VM, or has its engine stop it first; reports the volumes that are deleted with it. */
export function decideDeleteVirtualMachine(
  state: StateView,
  command: CommandOf<'DeleteVirtualMachine'>,
): Decision {
  const { force = false, keepVolumes, name, stamp } = command
  const vm: VmRecord = findVm(state, name)
  refuseProtected('VM', vm)

  const forceHint = `if its cluster is gone: keelson vm delete ${name} --force`
  if (!force) refuseKubernetesOwned('VM', vm.meta, stamp, 'delete', forceHint)
  if (!force) requireNoConflict(state, `vm/${name}`, 'delete', 'cannot be deleted')

  const draft = createDraft(state, stamp)
  const volumes = requireVolumesToDelete(state, vm, command)

  const isUnfinishedImport = Boolean(vm.diskImport)
  if (isUnfinishedImport) {
    if (keepVolumes) {
      refusePrecondition(`the volumes of VM "${name}" cannot be kept: their import is incomplete`)
    }

    failOperations(draft, `vm/${name}`, 'the VM was deleted')
    discardImportedVm(draft, vm)
    return draft.decision({ name, volumes })
  }

  // Kept volumes of an unfinished clone would stay in the source's pools, against their placement
  // rules. That is allowed only with force, or if their tenant's deletion removes them next.
  const isUnfinishedClone = vm.relocation !== undefined
  if (keepVolumes && isUnfinishedClone && !force && !deletingTenantOf(state, vm.meta.tenant)) {
    refusePrecondition(
      `the volumes of VM "${name}" cannot be kept: it is still being cloned`,
      'wait for the clone, or delete the VM with its volumes',
    )
  }

  // While libvirt or KubeVirt has the VM, only mark it. The deletion finishes after its removal.
  const { engine } = vm.status
  if (engine && !force) {
    markVmDeleting(draft, vm, engine.name, keepVolumes)
    return draft.decision({ name, volumes })
  }

  // A repeated request: the engine has removed the VM, but its volumes are still attached. Keep
  // waiting, unless this request forces the deletion or keeps those volumes.
  const isWaiting = vm.meta.deletionRequestedAt !== undefined && !canFinishVmDeletion(state, vm)
  if (isWaiting && !force && !keepVolumes) return draft.decision({ name, volumes })

  // Force skips the wait for the engine, not the proof that an unreachable guest has stopped.
  if (engine) refuseUnreachableGuest(state, name)

  for (const volume of volumes) refuseAttached(state, findVolume(state, volume))
  removeVm(draft, vm, volumes)
  return draft.decision({ name, volumes })
}

/** Marks the VM for deletion, so that its engine stops it. Only the first call emits an event. */
function markVmDeleting(
  draft: Draft,
  vm: VmRecord,
  engineName: string,
  keepVolumes: boolean,
): void {
  const { stamp, state } = draft
  const { name } = vm.meta
  const deleting = asDeleting(vm, keepVolumes, stamp.now)
  draft.put('virtualMachine', name, withDerivedStatus(state, deleting, stamp.now))

  if (vm.meta.deletionRequestedAt === undefined) {
    draft.event(
      'Normal',
      'VirtualMachineDeleting',
      `vm/${name}`,
      `waiting for ${engineName} to stop it`,
    )
  }
}

/**
 * The volumes that a delete request removes with the VM. Raises if any of them is protected, shared
 * or has snapshots. With `keepVolumes`, only the temporary volumes of a rescue or an unfinished
 * reinstall are removed.
 */
function requireVolumesToDelete(
  state: StateView,
  vm: VmRecord,
  { keepVolumes, name }: CommandOf<'DeleteVirtualMachine'>,
): string[] {
  const unusedVolumes = unusedBootVolumes(state, vm)

  // With `keepVolumes`, a protected or snapshotted volume is skipped instead of refused. A refusal
  // could deadlock: a snapshot on a dead node is removed only with that node, and the node's
  // deletion waits for this VM's deletion.
  const volumes = keepVolumes
    ? [...rescueVolumes(vm), ...unusedVolumes].filter((volume) => !isRetained(state, volume))
    : [...volumesDeletedWithVm(vm), ...unusedVolumes]

  for (const volume of volumes) {
    refuseProtected('volume', state.volumes.get(volume), 'or delete the VM with --keep-volumes')
    refuseSharedVolume(state, volume, name)
    refuseWithSnapshots(state, volume)
  }

  return volumes
}

/** Deletes a partly imported VM with its volumes, as soon as their nodes have closed them. */
export function discardImportedVm(draft: Draft, vm: VmRecord): void {
  const { stamp, state } = draft
  for (const { node, volume } of vm.diskImport?.disks ?? []) {
    detachFrom(draft, volume, node)
    if (state.nodes.has(node)) draft.touchNode(node)
  }

  const keepVolumes = false
  const deleting = asDeleting(vm, keepVolumes, stamp.now)
  draft.put('virtualMachine', vm.meta.name, withDerivedStatus(state, deleting, stamp.now))
}

/**
 * Removes the VM's record and starts to delete `volumes`. Also fails the VM's running operations,
 * releases its floating IPs and detaches its disks.
 */
function removeVm(draft: Draft, vm: VirtualMachine, volumes: readonly string[]): void {
  const { meta } = vm
  const subject = `vm/${meta.name}`
  failOperations(draft, subject, 'the VM was deleted')

  for (const volume of volumes) {
    markDeleting(draft, findVolume(draft.state, volume))
    draft.event('Normal', 'VolumeDeleting', `volume/${volume}`, `deleted with ${subject}`)
  }

  releaseFloatingIps(draft, vm)
  draft.remove('virtualMachine', meta.name)
  detachRemovedDisks(draft, vm)
  draft.event('Normal', 'VirtualMachineDeleted', subject, 'deletion requested')
}

/**
 * The VM marked for deletion. `keepVolumes` is stored as `keep` on each volume that was created
 * with the VM, because the deletion finishes later, without the request.
 */
function asDeleting(vm: VirtualMachine, keepVolumes: boolean, now: number): VirtualMachine {
  const { meta, spec } = vm
  const deletionRequestedAt = meta.deletionRequestedAt ?? now
  const disks = spec.disks.map((disk) => {
    const { source } = disk
    if (source.type === 'Volume' || !keepVolumes) return disk
    return { ...disk, source: { ...source, newVolume: { ...source.newVolume, keep: true } } }
  })

  const generation = meta.generation + (sameData(disks, spec.disks) ? 0 : 1)
  return { ...vm, meta: { ...meta, deletionRequestedAt, generation }, spec: { ...spec, disks } }
}

/**
 * Whether the record of a VM that is being deleted can be removed now: libvirt or KubeVirt no
 * longer reports the VM, and no online node uses a volume that is deleted with it.
 */
export function canFinishVmDeletion(state: StateView, vm: VirtualMachine): boolean {
  const { meta, status } = vm
  if (meta.deletionRequestedAt === undefined || status.engine) return false

  return volumesDeletedWithVm(vm).every((name) => {
    const volume = state.volumes.get(name)
    return !volume?.status.replicas.some(
      ({ node }) => isOnline(state, node) && isUsedOn(volume, node),
    )
  })
}

/** Removes the VM and its own volumes, except any that are now shared, protected or snapshotted. */
export function finishVmDeletion(draft: Draft, vm: VirtualMachine): void {
  const { state } = draft
  const isDeletable = (volume: string) =>
    state.volumes.has(volume) &&
    state.nodeIndex.vmsOf(volume).size === 1 &&
    !isRetained(state, volume)

  removeVm(draft, vm, volumesDeletedWithVm(vm).filter(isDeletable))
}

/** Whether deletion protection or a snapshot keeps the volume. */
function isRetained(state: StateView, volume: string): boolean {
  const isProtected = state.volumes.get(volume)?.spec.deletionProtection === true
  return isProtected || blockingSnapshots(state, volume).size > 0
}

/**
 * The new volume of the VM's unfinished reinstall or rescue, as a list of at most one name. The VM
 * has not booted from that volume, so a forced deletion of the VM can delete it too.
 */
function unusedBootVolumes(state: StateView, { bootChange }: VmRecord): string[] {
  if (!bootChange || bootChange.goal.type === 'Unrescue') return []

  const { name, uid } = bootChange.goal.volume
  const stillExists = state.volumes.get(name)?.meta.uid === uid
  return stillExists ? [name] : []
}

/** The volumes that are deleted with the VM. */
export function volumesDeletedWithVm(vm: VirtualMachine): string[] {
  const created = newVolumesOf(vm.spec).flatMap(({ keep, name }) => (keep ? [] : name))
  return [...created, ...rescueVolumes(vm)]
}

function rescueVolumes({ status: { rescue } }: VirtualMachine): string[] {
  return rescue ? [rescue.volume] : []
}

function refuseSharedVolume(state: StateView, volume: string, vmName: string): void {
  const otherVms = [...state.nodeIndex.vmsOf(volume)].filter((other) => other !== vmName).sort()
  if (otherVms.length === 0) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume}" of VM "${vmName}" is used by VM "${otherVms[0]}" too`,
    { reason: 'in-use', details: ['keep the volumes, or detach this one from the other VM first'] },
  )
}
