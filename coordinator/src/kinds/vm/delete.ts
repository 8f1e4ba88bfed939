/**
 * Deletes a VM and the volumes created with it. A VM that an engine knows is stopped first; its
 * record stays until the engine has removed it and its volumes are detached.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { VirtualMachine } from '@keelson/shared/model'
import { failOperations, requireNoConflict } from '../../operations/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { refuseElsewhere } from '../common/elsewhere.ts'
import { findMachine, findVolume, isOnline } from '../common/lookup.ts'
import { refuseProtected } from '../common/protection.ts'
import { releaseFloatingIps } from '../network/floating-ips.ts'
import { blockingSnapshots, refuseAttached, refuseWithSnapshots } from '../replica/busy.ts'
import { isUsedOn } from '../replica/silent-host.ts'
import { markDeleting } from '../volume/volume.ts'
import { detachRemovedDisks } from './hotplug.ts'
import { withTruth } from './place.ts'
import { newVolumesOf } from './volumes.ts'

/** Deletes a VM, or has its engine stop it first; reports the volumes that are deleted with it. */
export function decideDeleteVirtualMachine(
  state: StateView,
  command: CommandOf<'DeleteVirtualMachine'>,
): Decision {
  const { force = false, keepVolumes, name, stamp } = command
  const machine = findMachine(state, name)
  refuseProtected('VM', machine)
  const help = `if its cluster is gone: keelson vm delete ${name} --force`
  if (!force) refuseElsewhere('VM', machine.meta, stamp, 'delete', help)
  if (!force) requireNoConflict(state, `vm/${name}`, 'delete', 'cannot be deleted')
  const draft = createDraft(state, stamp)
  const volumes = keepVolumes ? [] : volumesOfItsOwn(machine)
  for (const volume of volumes) {
    refuseProtected('volume', state.volumes.get(volume), 'or delete the VM with --keep-volumes')
    refuseShared(state, volume, name)
    refuseWithSnapshots(state, volume)
  }
  const { engine } = machine.status
  if (engine && !force) {
    const going = asGoing(machine, keepVolumes, stamp.now)
    draft.put('virtualMachine', name, withTruth(state, going, stamp.now))
    if (machine.meta.deletionRequestedAt === undefined)
      draft.event(
        'Normal',
        'VirtualMachineDeleting',
        `vm/${name}`,
        `waiting for ${engine.name} to stop it`,
      )
    return draft.decision({ name, volumes })
  }
  for (const volume of volumes) refuseAttached(state, findVolume(state, volume))
  removeMachine(draft, machine, volumes)
  return draft.decision({ name, volumes })
}

function removeMachine(draft: Draft, machine: VirtualMachine, volumes: readonly string[]): void {
  const { meta } = machine
  const subject = `vm/${meta.name}`
  failOperations(draft, subject, 'the VM was deleted')
  for (const volume of volumes) {
    markDeleting(draft, findVolume(draft.state, volume))
    draft.event('Normal', 'VolumeDeleting', `volume/${volume}`, `deleted with ${subject}`)
  }
  releaseFloatingIps(draft, machine)
  draft.remove('virtualMachine', meta.name)
  detachRemovedDisks(draft, machine)
  draft.event('Normal', 'VirtualMachineDeleted', subject, 'deletion requested')
}

/** Records in the VM's spec whether its volumes are kept, because that is not asked again later. */
function asGoing(machine: VirtualMachine, keepVolumes: boolean, now: number): VirtualMachine {
  const { meta, spec } = machine
  const deletionRequestedAt = meta.deletionRequestedAt ?? now
  const disks = spec.disks.map((disk) => {
    const { source } = disk
    if (source.type === 'Volume' || !keepVolumes) return disk
    return { ...disk, source: { ...source, newVolume: { ...source.newVolume, keep: true } } }
  })
  return { ...machine, meta: { ...meta, deletionRequestedAt }, spec: { ...spec, disks } }
}

/** Whether no engine has the VM, and no node has its volumes attached. */
export function canGo(state: StateView, machine: VirtualMachine): boolean {
  const { meta, status } = machine
  if (meta.deletionRequestedAt === undefined || status.engine) return false
  return volumesOfItsOwn(machine).every((name) => {
    const volume = state.volumes.get(name)
    return !volume?.status.replicas.some(
      ({ node }) => isOnline(state, node) && isUsedOn(volume, node),
    )
  })
}

/** Ends the deletion of a VM that can go. A volume that others need by now stays. */
export function endDeletion(draft: Draft, machine: VirtualMachine): void {
  const { state } = draft
  const isFree = (volume: string) =>
    state.volumes.has(volume) &&
    !state.volumes.get(volume)?.spec.deletionProtection &&
    state.hosts.machinesOf(volume).size === 1 &&
    blockingSnapshots(state, volume).size === 0
  removeMachine(draft, machine, volumesOfItsOwn(machine).filter(isFree))
}

function volumesOfItsOwn({ spec }: VirtualMachine): string[] {
  return newVolumesOf(spec).flatMap(({ keep, name }) => (keep ? [] : name))
}

function refuseShared(state: StateView, volume: string, name: string): void {
  const others = [...state.hosts.machinesOf(volume)].filter((other) => other !== name).sort()
  if (others.length === 0) return
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `volume "${volume}" of VM "${name}" is used by VM "${others[0]}" too`,
    { reason: 'in-use', details: ['keep the volumes, or detach this one from the other VM first'] },
  )
}
