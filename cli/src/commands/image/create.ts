/** `keelson image create`: create a VM disk image from the catalog, a URL, a file or a volume. */

import { CreateImageResponse, ImageServiceService } from '@keelson/shared/api'
import { findCatalogImage } from '@keelson/shared/image-catalog'
import { localName, scopeOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  sizeBytes,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { imageKind } from './kind.ts'
import { uploadFile } from './upload.ts'
import { waitForImage } from './wait.ts'

/** `image create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a VM disk image from the catalog, a URL, a local file or a volume',
  description:
    'A node downloads the file, verifies its checksum and detects its format: raw, ISO, qcow2, ' +
    'VMDK or VHDX, optionally compressed with xz, gzip or zstd. ' +
    'Each pool downloads a copy on first use, so the URL must stay available. A local file is ' +
    'uploaded to the coordinator and stored there. Repeating the command with the same ' +
    'parameters is safe.',
  args: { name: argument('name of the image') },
  flags: {
    from: text('url|file', 'HTTP or HTTPS URL (administrators only), or a local file', {
      complete: 'file',
    }),
    fromCatalog: text('name', 'entry of "image catalog" (default: the image\'s name)'),
    fromVolume: text('name', 'volume to copy, as it is now', { complete: 'volume' }),
    sha256: text('sum', 'expected SHA-256 checksum of the file'),
    sha512: text('sum', 'expected SHA-512 checksum of the file'),
    maxSize: sizeBytes('refuse an image with a larger virtual size (default: 16TiB)', 'capacity'),
    tenant: text(
      'name',
      "owning tenant (default: the token's tenant, or shared with all tenants)",
      { complete: 'tenant' },
    ),
    private: toggle('do not share the image with tenants'),
    label: labels('labels of the image; may be repeated'),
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
    const isAddress = /^https?:/i.test(from)
    if (isAddress && (sha256 === '') === (sha512 === '')) {
      throw usageError(
        'one of --sha256 and --sha512 is needed',
        `to compute it: curl -L ${from} | sha256sum`,
      )
    }

    const upload = () => uploadFile(session, { path: from, sha256, sha512, tenant }, dryRun)
    const spec =
      isAddress || volume || catalog
        ? { url: from, sha256, sha512 }
        : { url: '', sha256: await upload(), sha512: '' }

    const client = await session.client()
    const response = await client.call(ImageServiceService.createImage, {
      name,
      dryRun,
      labels: { ...label },
      tenant,
      spec: {
        ...spec,
        catalog,
        volume,
        maxSizeBytes: flags.maxSize,
        private: flags.private || undefined,
      },
    })
    if (dryRun) {
      const json = CreateImageResponse.toJSON(response)
      return session.print(outcomeView(`image/${name}`, 'would be created', json))
    }

    const created = requireResponseField(response.image, `image "${name}"`)
    const image = flags.wait ? await waitForImage(session, created, 'ready') : created
    await session.print(rowView(imageKind, image, CreateImageResponse.toJSON({ image })))
  },
})
