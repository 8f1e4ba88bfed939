/** `keelson image create`: create a VM disk image from the catalog, a URL, a file or a volume. */

import {
  type CreateImageRequest,
  CreateImageResponse,
  ImageServiceService,
} from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import { findCatalogImage } from '@keelson/shared/image-catalog'
import { localName, scopeOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  type Session,
  safeRetryFlags,
  sizeBytes,
  text,
  waitFlags,
} from '../../verb/index.ts'
import { getImage } from './from-image.ts'
import { imageKind } from './kind.ts'
import { privateOf, visibilityFlags } from './update.ts'
import { type Upload, uploadFile } from './upload.ts'
import { waitForImage } from './wait.ts'

/** `image create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a VM disk image from the catalog, a URL, a local file or a volume',
  description:
    'A node downloads the file, verifies its checksum and detects its format: raw, ISO, qcow2, ' +
    'VMDK or VHDX, optionally compressed with xz, gzip or zstd. ' +
    'Each pool downloads a copy on first use, so the URL must stay available. A local file is ' +
    'uploaded to the coordinator and stored there. Repeat the command to resume an ' +
    "unfinished upload or download. An administrator's image is private unless it is from the " +
    'catalog, or you pass --shared.',
  args: { name: argument('name of the image') },
  flags: {
    from: text('url|file', 'HTTP or HTTPS URL (administrators only), or a local file', {
      complete: 'file',
    }),
    fromCatalog: text('name', 'entry of "image catalog list" (default: the image\'s name)'),
    fromVolume: text('name', 'volume to copy, as it is now', { complete: 'volume' }),
    sha256: text('sum', 'expected SHA-256 checksum of the file'),
    sha512: text('sum', 'expected SHA-512 checksum of the file'),
    maxSize: sizeBytes('refuse an image with a larger virtual size (default: 16TiB)', 'capacity'),
    tenant: text('name', "owning tenant (default: the token's tenant, or the administrator)", {
      complete: 'tenant',
    }),
    ...visibilityFlags,
    label: labels('labels of the image; may be repeated'),
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'image create debian-13',
    'image create debian-13-june --from-catalog debian-13',
    'image create debian-13 --from https://mirror.example/debian-13.qcow2 --sha512 $SUM',
    'image create debian-13 --from http://10.0.0.9/debian.raw --sha256 $SUM --no-wait',
    'image create own --from ./own.qcow2',
    'image create appliance --from ./appliance.vmdk.xz --tenant shop',
    'image create web-template --from-volume web-root',
    'image create base --from-volume web-root --shared',
  ],
  async run({ args: { name }, flags, session }) {
    const { dryRun, from = '', fromVolume: volume, label, sha256 = '', sha512 = '' } = flags
    const catalog =
      flags.fromCatalog ?? (from || volume ? undefined : findCatalogImage(localName(name))?.name)
    if (!from && !volume && !catalog) {
      throw usageError(
        "required option '--from <url|file>' or '--from-volume <name>' not specified",
      )
    }

    if (from && volume) throw usageError('--from and --from-volume cannot be combined')

    const tenant = flags.tenant ?? scopeOf(name)
    if (tenant && flags.shared) {
      throw usageError("--shared excludes --tenant: a tenant's image is never shared")
    }

    // A coordinator before 0.6.0 would share the image unless it is told otherwise.
    const isPrivate = privateOf(flags) ?? (catalog || tenant ? undefined : true)

    const isAddress = /^https?:/i.test(from)
    if (isAddress && (sha256 === '') === (sha512 === '')) {
      throw usageError(
        'one of --sha256 and --sha512 is needed',
        `to compute it: curl -L ${from} | sha256sum`,
      )
    }

    const isFile = !isAddress && !volume && !catalog
    const file = { path: from, sha256, sha512, tenant }
    const upload = isFile ? await uploadFile(session, file, dryRun) : undefined
    const source = upload
      ? { url: '', sha256: upload.sha256, sha512: '' }
      : { url: from, sha256, sha512, catalog, volume }

    const spec = { ...source, maxSizeBytes: flags.maxSize, private: isPrivate }
    const request = { name, dryRun, labels: { ...label }, tenant, spec }
    const client = await session.client()
    const response = await client
      .callOnce(ImageServiceService.createImage, request, flags.requestId)
      .catch((error: unknown) => findRepaired(session, request, upload, error))
    if (dryRun) {
      const json = CreateImageResponse.toJSON(response)
      return session.print(outcomeView(`image/${name}`, 'would be created', json))
    }

    const created = requireResponseField(response.image, `image "${name}"`)
    const image = flags.wait ? await waitForImage(session, created, 'ready') : created
    await session.print(rowView(imageKind, image, CreateImageResponse.toJSON({ image })))
  },
})

/** The existing image, if the upload has replaced its lost file. Otherwise raises `refusal`. */
async function findRepaired(
  session: Session,
  { name, tenant }: CreateImageRequest,
  upload: Upload | undefined,
  refusal: unknown,
): Promise<CreateImageResponse> {
  if (!upload?.wasMissing || !isCode(refusal, 'ALREADY_EXISTS')) throw refusal

  const image = await getImage(session, name, tenant)
  if (image.spec?.url !== '' || image.spec.sha256 !== upload.sha256) throw refusal

  session.progress.note(
    `image/${name} exists; its missing file is stored again, and nothing else changed`,
  )

  return { image }
}
