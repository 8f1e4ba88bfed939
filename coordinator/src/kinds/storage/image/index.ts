/** Disk images from which volumes are created. */

import type { Image, ImageSpec } from '@keelson/shared/model'
import type { OwnedCreateFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateImage, decideDeleteImage } from './image.ts'
import { onNodes } from './on-nodes.ts'
import { images } from './resource.ts'
import { tenancy } from './tenancy.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly image: Image
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateImage: OwnedCreateFields<ImageSpec> & {
      /** Size of the uploaded file. */
      readonly fileBytes?: number | undefined
    }
    readonly DeleteImage: { readonly name: string }
  }
}

/** The kind. */
export const image = defineKind({
  resource: images,
  tenancy,
  onNodes,
  decisions: { CreateImage: decideCreateImage, DeleteImage: decideDeleteImage },
})
