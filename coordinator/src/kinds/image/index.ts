/** Images: disks of systems that volumes begin with. */

import type { Image, ImageSpec } from '@keelson/shared/model'
import type { Creation } from '../common/command.ts'
import { defineKind } from '../kind.ts'
import { decideCreateImage, decideDeleteImage } from './image.ts'
import { onNodes } from './on-nodes.ts'
import { images } from './resource.ts'

declare module '../../state/records.ts' {
  interface RecordTypes {
    readonly image: Image
  }
}

declare module '../common/command.ts' {
  interface Commands {
    readonly CreateImage: Creation<ImageSpec>
    readonly DeleteImage: { readonly name: string }
  }
}

/** The room. */
export const image = defineKind({
  resource: images,
  onNodes,
  decisions: { CreateImage: decideCreateImage, DeleteImage: decideDeleteImage },
})
