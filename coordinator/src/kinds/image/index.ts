/** Images: disks of systems that volumes begin with. */
import type { Image, ImageSpec } from '@keelson/shared/model'
import type { Creation } from '../common/command.ts'
import { defineKind } from '../kind.ts'
import { imageHosts } from './hosts.ts'
import { decideCreateImage, decideDeleteImage } from './image.ts'
import { images } from './resource.ts'

export { imageHosts } from './hosts.ts'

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
  hosts: imageHosts,
  decisions: { CreateImage: decideCreateImage, DeleteImage: decideDeleteImage },
})
