/** Creates, updates and deletes hardware profiles. */
import { KeelsonError } from '@keelson/shared/errors'
import { canonicalJson } from '@keelson/shared/hardware'
import type { HardwareProfile } from '@keelson/shared/model'
import { resolveProfile } from '@keelson/shared/profiles'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { AdoptedProfile, CommandOf, Decision } from '../../common/command.ts'
import { newMeta, refuseConflictingSpec, requireFound } from '../../common/lookup.ts'

/** Creates a hardware profile, and stores the built-in profiles that it extends. */
export function decideCreateHardwareProfile(
  state: StateView,
  command: CommandOf<'CreateHardwareProfile'>,
): Decision {
  const { adopted, labels, name, spec, stamp } = command
  const draft = createDraft(state, stamp)
  const existing = state.hardwareProfiles.get(name)
  if (existing) {
    if (canonicalJson(existing.spec) !== canonicalJson(spec)) {
      refuseConflictingSpec('hardware profile', name, ['the spec differs'])
    }

    return draft.decision({ name })
  }

  adoptProfiles(draft, adopted)
  draft.put('hardwareProfile', name, { meta: newMeta(name, labels, stamp), spec })

  // Resolving validates the profile together with those that it extends, and throws if invalid.
  resolveProfile(name, (other) => draft.get('hardwareProfile', other)?.spec)
  draft.event('Normal', 'HardwareProfileCreated', `profile/${name}`, 'created')
  return draft.decision({ name })
}

/** Stores the given built-in profiles, unless they exist already. */
export function adoptProfiles(draft: Draft, adopted: readonly AdoptedProfile[]): void {
  for (const { name, spec, uid } of adopted) {
    if (draft.get('hardwareProfile', name)) continue

    draft.put('hardwareProfile', name, { meta: newMeta(name, {}, { ...draft.stamp, uid }), spec })
    draft.event(
      'Normal',
      'HardwareProfileCreated',
      `profile/${name}`,
      'created from the built-in profile',
    )
  }
}

/** Replaces a profile's spec. Refused if a profile that extends it would become invalid. */
export function decideUpdateHardwareProfile(
  state: StateView,
  command: CommandOf<'UpdateHardwareProfile'>,
): Decision {
  const { adopted: builtInBases, expectedResourceVersion, name, spec, stamp } = command
  const { meta, spec: before } = requireFound(
    state.hardwareProfiles.get(name),
    'hardware profile',
    name,
  )
  if (expectedResourceVersion !== 0 && expectedResourceVersion !== meta.resourceVersion) {
    throw new KeelsonError(
      'ABORTED',
      `hardware profile "${name}" has version ${meta.resourceVersion}, not ${expectedResourceVersion}`,
      { details: ['read the profile again and retry the change'] },
    )
  }

  const draft = createDraft(state, stamp)
  if (canonicalJson(before) === canonicalJson(spec)) return draft.decision({ name })

  // The new spec may extend built-in profiles that the cluster has not stored yet.
  adoptProfiles(draft, builtInBases)

  const generation = meta.generation + 1
  draft.put('hardwareProfile', name, { meta: { ...meta, generation }, spec })

  // Resolve every profile against the new spec. This throws if any of them has become invalid.
  for (const other of state.hardwareProfiles.sortedIds()) {
    resolveProfile(other, (id) => draft.get('hardwareProfile', id)?.spec)
  }

  draft.event('Normal', 'HardwareProfileUpdated', `profile/${name}`, `version ${generation}`)
  return draft.decision({ name })
}

/** Deletes a profile, unless a node uses it or another profile extends it. */
export function decideDeleteHardwareProfile(
  state: StateView,
  command: CommandOf<'DeleteHardwareProfile'>,
): Decision {
  const { name, stamp } = command
  requireFound(state.hardwareProfiles.get(name), 'hardware profile', name)

  const nodes = [...state.nodes.values()].filter(({ spec }) => spec.profile === name)
  const extending = [...state.hardwareProfiles.values()].filter(({ spec }) => spec.extends === name)
  if (nodes.length + extending.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `hardware profile "${name}" is used by ${nodes.length} nodes and ${extending.length} profiles`,
      { reason: 'in-use', details: [...nodes, ...extending].slice(0, 20).map(nameOf) },
    )
  }

  const draft = createDraft(state, stamp)
  draft.remove('hardwareProfile', name)
  draft.event('Normal', 'HardwareProfileDeleted', `profile/${name}`, 'deleted')
  return draft.decision({ name })
}

function nameOf({ meta }: Pick<HardwareProfile, 'meta'>): string {
  return meta.name
}
