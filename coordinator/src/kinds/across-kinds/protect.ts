/** Turns deletion protection on and off. */
import { createDraft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findVm, findVolume, refuseStillDeleting } from '../common/lookup.ts'
import { refusePrecondition } from '../common/refuse.ts'
import { isImageCopy } from '../storage/image-copy/index.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly SetDeletionProtection: {
      readonly kind: 'volume' | 'virtualMachine'
      readonly name: string
      readonly enabled: boolean
    }
  }
}

/** Changes nothing else, so it also works during a migration or rollback. */
export function decideSetDeletionProtection(
  state: StateView,
  { enabled, kind, name, stamp }: CommandOf<'SetDeletionProtection'>,
): Decision {
  const noun = kind === 'volume' ? 'volume' : 'VM'
  const record = kind === 'volume' ? findVolume(state, name) : findVm(state, name)
  const { meta } = record
  const { deletionProtection = false, ...spec } = record.spec
  const draft = createDraft(state, stamp)
  if (deletionProtection === enabled) return draft.decision({ name })
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting(noun, name)

  if (kind === 'volume' && isImageCopy(name)) {
    refusePrecondition(
      `volume "${name}" is a cached image, which Keelson deletes and recreates as needed`,
    )
  }

  if (kind === 'virtualMachine' && meta.kubernetes && enabled) {
    refusePrecondition(
      `VM "${name}" is managed by Kubernetes, where Keelson cannot prevent its deletion`,
      'protect its volumes instead: keelson volume protection enable',
    )
  }

  draft.put(kind, name, {
    ...record,
    meta: { ...meta, generation: meta.generation + 1 },
    spec: enabled ? { ...spec, deletionProtection: true } : spec,
  } as typeof record)

  const message = `deletion protection is ${enabled ? 'on' : 'off'}`
  draft.event('Normal', 'DeletionProtectionChanged', `${noun.toLowerCase()}/${name}`, message)
  return draft.decision({ name })
}
