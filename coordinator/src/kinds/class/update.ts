/** Another set of rules under the name of a class. */
import { KeelsonError } from '@keelson/shared/errors'
import { canonicalJson } from '@keelson/shared/hardware'
import type { StateView } from '../../state/index.ts'
import type { CommandOf } from '../common/command.ts'
import { createDraft, type Decision } from '../common/draft.ts'
import { checkVersion, found } from '../common/lookup.ts'

/** Parts that hosts read from the class for volumes that exist: what has data keeps them. */
const OF_ITS_VOLUMES = ['replication', 'filesystem'] as const

/** Replaces the rules for all that is decided from then on. */
export function decideUpdateClass(state: StateView, command: CommandOf<'UpdateClass'>): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const { meta, spec: before } = found(state.classes.get(name), 'class', name)
  checkVersion('class', name, meta, expectedResourceVersion)
  const draft = createDraft(state, stamp)
  if (canonicalJson(before) === canonicalJson(spec)) return draft.decision({ name })
  const bound = OF_ITS_VOLUMES.filter(
    (part) => canonicalJson(before[part]) !== canonicalJson(spec[part]),
  )
  const users = [...state.volumes.values()].filter((volume) => volume.spec.storageClass === name)
  if (bound.length > 0 && users.length > 0)
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `spec.${bound[0]}: it cannot change while ${users.length} volumes use class "${name}"`,
      { reason: 'in-use', details: ['create another class and clone the volumes into it'] },
    )
  const generation = meta.generation + 1
  draft.put('class', name, { meta: { ...meta, generation }, spec })
  draft.event('Normal', 'ClassUpdated', `class/${name}`, `version ${generation}`)
  return draft.decision({ name })
}
