/** `keelson image update`: share an image with all tenants, or make it private. */
import { ImageServiceService, UpdateImageRequest, UpdateImageResponse } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, toggle } from '../../verb/index.ts'

/** The flags that say who can use an administrator's image. */
export const visibilityFlags = {
  shared: toggle('let every tenant use the image, and read all its data'),
  private: toggle('hide the image from all tenants'),
} as const

/** The value of `spec.private`; undefined if neither flag is set. */
export function privateOf(flags: {
  readonly shared: boolean
  readonly private: boolean
}): boolean | undefined {
  if (flags.shared && flags.private) throw usageError('--shared and --private cannot be combined')
  return flags.shared || flags.private ? flags.private : undefined
}

/** `image update`. */
export const update = defineVerb({
  name: 'update',
  summary: 'share an image with all tenants, or make it private',
  description:
    "Volumes that tenants have already created from the image keep their data. A tenant's own " +
    'image is never shared.',
  args: { name: argument('name of the image', 'image') },
  flags: { ...visibilityFlags, ...mutationFlags },
  examples: ['image update debian-13 --private', 'image update debian-13 --shared'],
  async run({ args: { name }, flags, session }) {
    const isPrivate = privateOf(flags)
    if (isPrivate === undefined) throw usageError('pass --shared or --private')

    const request = UpdateImageRequest.fromPartial({
      name,
      dryRun: flags.dryRun,
      updateMask: ['private'],
      specPatch: { private: isPrivate },
    })

    const client = await session.client()
    const response = await client.call(ImageServiceService.updateImage, request)

    const visibility = isPrivate ? 'private' : 'shared with all tenants'
    const outcome = `${flags.dryRun ? 'would be' : 'is'} ${visibility}`
    await session.print(outcomeView(`image/${name}`, outcome, UpdateImageResponse.toJSON(response)))
  },
})
