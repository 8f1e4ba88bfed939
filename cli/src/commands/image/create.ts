import { CreateImageResponse, ImageServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { outcomeView, present, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutating,
  required,
  text,
  waiting,
} from '../../verb/index.ts'
import { imageKind } from './kind.ts'
import { uploadFile } from './upload.ts'
import { waitForImage } from './wait.ts'

/** `image create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'get an image that disks of machines can begin with',
  description:
    'A host gets the file, compares its checksum and looks at what is in it: qcow2, or a raw ' +
    'disk. Pools get a copy when a volume there begins with it, so the address has to stay; ' +
    'a file of yours is sent to the coordinator, which keeps it. ' +
    'The same name with the same parameters is the same image.',
  args: { name: argument('name of the image') },
  flags: {
    from: required(
      text('url|file', 'where hosts get it by HTTP or HTTPS, or a file here', { complete: 'file' }),
    ),
    sha256: text('sum', 'SHA-256 of the file, which its publisher names'),
    sha512: text('sum', 'the same as SHA-512'),
    label: labels('labels of the image; may be repeated'),
    ...mutating,
    ...waiting,
  },
  examples: [
    'image create debian-13 --from https://mirror.example/debian-13.qcow2 --sha512 $SUM',
    'image create debian-13 --from http://10.0.0.9/debian.raw --sha256 $SUM --no-wait',
    'image create own --from ./own.qcow2',
  ],
  async run({ args: { name }, flags, session }) {
    const { dryRun, from, label, sha256 = '', sha512 = '' } = flags
    const isAddress = /^https?:/i.test(from)
    if (isAddress && (sha256 === '') === (sha512 === ''))
      throw usageError(
        'one of --sha256 and --sha512 is needed',
        `curl -L ${from} | sha256sum tells it`,
      )
    const upload = () => uploadFile(session, { path: from, sha256, sha512 }, dryRun)
    const spec = isAddress
      ? { url: from, sha256, sha512 }
      : { url: '', sha256: await upload(), sha512: '' }
    const client = await session.client()
    const response = await client.call(ImageServiceService.createImage, {
      ...{ name, dryRun, labels: { ...label }, spec },
    })
    if (dryRun) {
      const json = CreateImageResponse.toJSON(response)
      return session.print(outcomeView(`image/${name}`, 'would be created', json))
    }
    const created = present(response.image, `image "${name}"`)
    const image = flags.wait ? await waitForImage(session, created, 'ready') : created
    await session.print(rowView(imageKind, image, CreateImageResponse.toJSON({ image })))
  },
})
