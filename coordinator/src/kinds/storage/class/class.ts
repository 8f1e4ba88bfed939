/** Creates and deletes storage classes. */
import { KeelsonError } from '@keelson/shared/errors'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import {
  describeDifferences,
  newMeta,
  refuseConflictingSpec,
  requireFound,
} from '../../common/lookup.ts'

/** Creates a storage class. */
export function decideCreateClass(state: StateView, command: CommandOf<'CreateClass'>): Decision {
  const { name, labels, spec, stamp } = command
  const draft = createDraft(state, stamp)
  const existing = state.classes.get(name)
  if (existing) {
    // Listed so that the comparison also covers the fields that the request omits.
    const optionalFields = {
      encrypted: undefined,
      filesystem: undefined,
      replication: undefined,
      vmDiskLimits: undefined,
    }

    const defaults = { access: 'Local' }
    const changed = describeDifferences<object>(
      { ...defaults, ...existing.spec },
      { ...defaults, ...optionalFields, ...spec },
    )
    if (changed.length > 0) refuseConflictingSpec('class', name, changed)
    return draft.decision({ name })
  }

  draft.put('class', name, { meta: newMeta(name, labels, stamp), spec })
  draft.event('Normal', 'ClassCreated', `class/${name}`, `${spec.replicas} replicas`)
  return draft.decision({ name })
}

/** Deletes a class no volume uses. */
export function decideDeleteClass(state: StateView, command: CommandOf<'DeleteClass'>): Decision {
  const { name, stamp } = command
  requireFound(state.classes.get(name), 'class', name)

  let volumeCount = 0
  for (const volume of state.volumes.values()) {
    if (volume.spec.storageClass === name) volumeCount++
  }

  if (volumeCount > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `class "${name}" is used by ${volumeCount} volumes`,
      {
        reason: 'in-use',
      },
    )
  }

  const draft = createDraft(state, stamp)
  draft.remove('class', name)
  draft.event('Normal', 'ClassDeleted', `class/${name}`, 'deleted')
  return draft.decision({ name })
}
