/** Reports images that every tenant can read although nobody chose to share them. */
import type { Image } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { FindingGroup } from './finding-group.ts'

/** Releases before 0.6.0 shared the administrator's uploads and copies of volumes by default. */
export function sharedImageFinding(state: StateView): FindingGroup {
  const images = state.table('image')
  const names = images.sortedIds().filter((name) => isSharedUnasked(images.get(name)!))

  return {
    reason: 'ImageSharedByDefault',
    urgency: 'Soon',
    one: 'Image {} is open to all tenants',
    many: '{} images are open to all tenants',
    effect: () =>
      'Any tenant can download the whole disk, with its keys and passwords. ' +
      'If that is intended, confirm it with --shared instead.',
    // The first image also stands for several, because each needs its own decision.
    command: 'keelson image update {} --private',
    cases: names.map((name) => ({ subject: `image/${name}` })),
  }
}

/** Whether an image that may hold the administrator's own data is shared without their choice. */
function isSharedUnasked({ meta, spec, status }: Image): boolean {
  const isOwnData = meta.tenant === undefined && spec.url === '' && spec.catalog === undefined
  return isOwnData && spec.private === undefined && status.phase !== 'Deleting'
}
