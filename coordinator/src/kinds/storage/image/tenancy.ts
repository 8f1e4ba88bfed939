/**
 * Declares which images are shared with tenants, and lets tenants create images from uploads or
 * their own volumes.
 */
import type { Image } from '@keelson/shared/model'
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to images. The administrator's images are shared unless they are private. */
export const tenancy: Tenancy = {
  isSharedWith: (_, { meta, spec }: Image) => meta.tenant === undefined && !spec.private,
  methods: { UploadImageFile: 'create' },
  fields: {
    // A checksum is looked up only among the uploads of the image's owner.
    ImageSpec: { catalog: 'plain', sha256: 'plain', sha512: 'plain', volume: 'own' },
    UploadImageFileRequest: { sha256: 'plain', uploadId: 'plain' },
  },
}
