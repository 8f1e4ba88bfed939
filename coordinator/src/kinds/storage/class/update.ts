/** Updates the spec of a storage class. */

import { KeelsonError } from '@keelson/shared/errors'
import { canonicalJson } from '@keelson/shared/hardware'
import { createDraft, engineOf, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'

/**
 * Fields that nodes read from the class for existing volumes; they are fixed once there is data.
 */
const IMMUTABLE_WHILE_USED = ['replication', 'filesystem'] as const

/** Replaces a storage class's spec. The new placement rules apply to future decisions. */
export function decideUpdateClass(state: StateView, command: CommandOf<'UpdateClass'>): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const { meta, spec: before } = requireFound(state.classes.get(name), 'class', name)
  checkVersion('class', name, meta, expectedResourceVersion)

  const draft = createDraft(state, stamp)
  if (canonicalJson(before) === canonicalJson(spec)) return draft.decision({ name })

  const immutableChanges = IMMUTABLE_WHILE_USED.filter(
    (field) => canonicalJson(before[field]) !== canonicalJson(spec[field]),
  )

  const volumes = [...state.volumes.values()].filter((volume) => volume.spec.storageClass === name)
  if (immutableChanges.length > 0 && volumes.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `spec.${immutableChanges[0]}: it cannot change while ${volumes.length} volumes use class "${name}"`,
      { reason: 'in-use', details: ['create another class and clone the volumes into it'] },
    )
  }

  if (before.encrypted && !spec.encrypted && volumes.length > 0) {
    refusePrecondition(`spec.encrypted: it cannot be turned off while volumes use class "${name}"`)
  }

  if (spec.vmDiskLimits && !before.vmDiskLimits) {
    for (const volume of volumes) requireDiskLimitSupport(state, name, volume.meta.name)
  }

  const generation = meta.generation + 1
  draft.put('class', name, { meta: { ...meta, generation }, spec })
  draft.event('Normal', 'ClassUpdated', `class/${name}`, `version ${generation}`)
  return draft.decision({ name })
}

/** Raises FAILED_PRECONDITION if a VM that uses the volume would ignore disk limits. */
function requireDiskLimitSupport(state: StateView, storageClass: string, volume: string): void {
  for (const name of state.nodeIndex.vmsOf(volume)) {
    const vm = state.virtualMachines.get(name)!
    if (engineOf(state, vm) === 'KubeVirt') {
      refusePrecondition(
        `class "${storageClass}" cannot have disk limits: VM "${name}" uses it, and KubeVirt cannot limit disk I/O`,
        'use a separate class for libvirt VMs',
      )
    }
  }
}
