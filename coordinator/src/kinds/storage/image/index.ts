/** Disk images from which volumes are created. */

import type { Image, ImageSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateImage, decideDeleteImage, decideReportImageDownload } from './image.ts'
import { onNodes } from './on-nodes.ts'
import { images } from './resource.ts'
import { tenancy } from './tenancy.ts'
import { decideUpdateImage } from './visibility.ts'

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
      /** Set once the leader has the file of a catalog image. */
      readonly downloadedSha256?: string
    }
    readonly ReportImageDownload: {
      readonly name: string
      readonly uid: string
      readonly report:
        | { readonly phase: 'Pending' | 'Failed'; readonly message: string }
        | { readonly phase: 'Downloaded'; readonly sha256: string; readonly fileBytes: number }
    }
    readonly UpdateImage: ReplaceSpecFields<ImageSpec>
    readonly DeleteImage: { readonly name: string }
  }
}

export const image = defineKind({
  resource: images,
  tenancy,
  onNodes,
  decisions: {
    CreateImage: decideCreateImage,
    UpdateImage: decideUpdateImage,
    DeleteImage: decideDeleteImage,
    ReportImageDownload: decideReportImageDownload,
  },
})
