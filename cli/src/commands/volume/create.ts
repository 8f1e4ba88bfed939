/** `keelson volume create`: create a volume. */

import { CreateVolumeResponse, VolumeServiceService, VolumeSpec } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  labels,
  mutationFlags,
  sizeBytes,
  text,
  texts,
  waitFlags,
  wholeNumber,
} from '../../verb/index.ts'
import { sizeOfImage } from '../image/from-image.ts'
import { ruleFlags, rulesOf, spreadBy } from '../workload-flags/index.ts'
import { volumeKind } from './kind.ts'
import { placementView } from './placement.ts'
import { waitForVolume } from './wait.ts'

/** `volume create`. */
export const create = defineVerb({
  name: 'create',
  summary: 'create a volume',
  description:
    'Repeating the command with the same parameters is safe. If the volume cannot be placed, ' +
    'the error lists why each pool was rejected.',
  args: { name: argument('name of the volume') },
  flags: {
    size: sizeBytes("usable size, such as 10GiB (default: the image's size)"),
    image: text('name', 'image to create the volume from (default: an empty volume)', {
      complete: 'image',
    }),
    class: text('name', 'storage class (default: the setting vm.storage-class)', {
      complete: 'class',
    }),
    pool: text('name', 'use only pools with this name', { complete: 'pool' }),
    replicas: wholeNumber(
      'count',
      'number of replicas (default: from the storage class, or up to 3, or 1 with --node)',
      [1, 8],
    ),
    node: texts('name', 'place only on these nodes; may be repeated', { complete: 'node' }),
    ...ruleFlags,
    spreadBy,
    tenant: text('name', 'owning tenant (default: none, owned by the administrator)'),
    label: labels('labels to set; may be repeated'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume create data --size 10GiB --pool local',
    'volume create db --size 100GiB --class replicated --label app=db',
    'volume create data --image debian-13 --size 40GiB',
    'volume create db --size 100GiB --replicas 3 --dry-run',
    'volume create db --size 100GiB --replicas 2 --spread-by rack --anti-affinity volume=db-old',
  ],
  async run({ args: { name }, flags, session }) {
    const { image } = flags
    const size =
      flags.size ??
      (image === undefined ? undefined : await sizeOfImage(session, image, flags.tenant))
    if (size === undefined) throw usageError('specify --size or --image')

    const client = await session.client()
    const response = await client.call(VolumeServiceService.createVolume, {
      name,
      spec: VolumeSpec.fromPartial({
        sizeBytes: size,
        image,
        storageClass: flags.class ?? '',
        pool: flags.pool ?? '',
        replicas: flags.replicas ?? 0,
        nodes: [...flags.node],
        sourceSnapshot: '',
        rules: rulesOf({ ...flags, node: [] }),
        replicaRules: [...flags.spreadBy],
      }),
      tenant: flags.tenant ?? '',
      labels: { ...flags.label },
      dryRun: flags.dryRun,
    })

    if (flags.dryRun) {
      const json = CreateVolumeResponse.toJSON(response)
      return session.print(
        placementView(`volume/${name}`, {
          json,
          report: response.placementReport,
          created: response.volume,
        }),
      )
    }

    const volume =
      flags.wait && response.volume
        ? await waitForVolume(session, response.volume, 'ready')
        : response.volume

    const json = CreateVolumeResponse.toJSON({ ...response, volume })
    await session.print(rowView(volumeKind, volume, json))
  },
})
