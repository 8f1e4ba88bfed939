/** `keelson image`: manage VM disk images. */

import { defineNoun } from '../../noun/index.ts'
import { defineGroup, text } from '../../verb/index.ts'
import { catalog } from './catalog.ts'
import { create } from './create.ts'
import { imageKind } from './kind.ts'
import { update } from './update.ts'
import { waitForImage } from './wait.ts'

export const image = defineNoun(
  'manage VM disk images',
  {
    resource: 'Image',
    kind: imageKind,
    example: 'debian-13',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
    },
    remove: {
      summary: 'delete an image and its cached copies',
      description:
        'Volumes created from the image are not affected. Fails while a volume is being created from it.',
    },
    wait: waitForImage,
    manifest: { spec: 'completed' },
  },
  [create, update, defineGroup('catalog', 'list the official cloud images', [catalog])],
)
