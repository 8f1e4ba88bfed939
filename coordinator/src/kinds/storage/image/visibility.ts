/**
 * Decides whether an administrator's image is shared with all tenants. A stored `spec.private` is
 * true for a private image, and false for one that the administrator chose to share. Where it is
 * absent, the image is shared because it is from the catalog, or is older than that choice.
 */
import { IMMUTABLE_FIELDS, type ImageSpec, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, refuseStillDeleting, requireFound } from '../../common/lookup.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { refuseField } from '../../common/rules.ts'

/** The spec to store for an image of `tenant`. `stored` is the spec that it has now, if any. */
export function withVisibility(
  { private: isPrivate, ...source }: ImageSpec,
  tenant: string,
  stored: ImageSpec | undefined,
): ImageSpec {
  if (tenant !== '') return source
  if (isPrivate) return { ...source, private: true }

  // A catalog image is public data.
  if (source.catalog !== undefined) return source
  if (isPrivate === false) return { ...source, private: false }

  // Applying an unchanged manifest must not take an image away from the tenants that use it.
  if (stored && stored.private === undefined) return source
  return { ...source, private: true }
}

/** Raises FAILED_PRECONDITION if the administrator's image would publish a tenant's volume. */
export function refuseSharingTenantData(state: StateView, name: string, spec: ImageSpec): void {
  const owner = state.volumes.get(spec.volume ?? '')?.meta.tenant
  if (owner === undefined || spec.private) return

  refusePrecondition(
    `volume "${spec.volume}" belongs to tenant "${owner}", and image "${name}" would be shared with all tenants`,
    `keep the image private, or create it with --tenant ${owner}`,
  )
}

/** Shares an image or makes it private. Volumes that were created from it keep their data. */
export function decideUpdateImage(state: StateView, command: CommandOf<'UpdateImage'>): Decision {
  const { expectedResourceVersion, name, stamp } = command
  const image = requireFound(state.table('image').get(name), 'image', name)
  const { meta } = image
  checkVersion('image', name, meta, expectedResourceVersion)
  if (meta.deletionRequestedAt !== undefined) refuseStillDeleting('image', name)

  const changed = IMMUTABLE_FIELDS.ImageSpec.find((key) => command.spec[key] !== image.spec[key])
  if (changed) refuseField(`spec.${changed}`, 'is immutable; create another image')

  if (meta.tenant !== undefined && command.spec.private === false) {
    refusePrecondition(`image "${name}" belongs to tenant "${meta.tenant}", and cannot be shared`)
  }

  const draft = createDraft(state, stamp)
  const spec = withVisibility(command.spec, meta.tenant ?? '', image.spec)
  if (meta.tenant !== undefined || sameData(spec, image.spec)) return draft.decision({ name })

  refuseSharingTenantData(state, name, spec)

  draft.put('image', name, { ...image, meta: { ...meta, generation: meta.generation + 1 }, spec })
  const message = spec.private ? 'hidden from all tenants' : 'shared with all tenants'
  draft.event('Normal', 'ImageUpdated', `image/${name}`, message)
  return draft.decision({ name })
}
