/**
 * Declares which images are shared with tenants, and lets tenants create images from uploads or
 * their own volumes.
 */
import { type Image, isSharedImage } from '@keelson/shared/model'
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to images. `visibility.ts` decides which are shared. */
export const tenancy: Tenancy = {
  isSharedWith: (_, image: Image) => isSharedImage(image),
  methods: { UploadImageFile: 'create' },
  fields: {
    // A checksum is looked up only among the uploads of the image's owner.
    ImageSpec: { catalog: 'plain', sha256: 'plain', sha512: 'plain', volume: 'own' },
    UploadImageFileRequest: { sha256: 'plain', uploadId: 'plain' },
  },
}
