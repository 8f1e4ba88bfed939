import type { Tenancy } from '../common/tenancy.ts'

/** Tenant access to images. The administrator's images are shared with all tenants. */
export const tenancy: Tenancy = {
  isSharedWith: (_, { meta }) => meta.tenant === undefined,
  methods: { UploadImageFile: 'create' },
  fields: {
    // A checksum is looked up only among the uploads of the image's owner.
    ImageSpec: { sha256: 'plain', sha512: 'plain' },
    UploadImageFileRequest: { sha256: 'plain', uploadId: 'plain' },
  },
}
