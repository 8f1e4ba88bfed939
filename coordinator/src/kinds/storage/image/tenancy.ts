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
    ImageSpec: { volume: 'own' },
  },
}
