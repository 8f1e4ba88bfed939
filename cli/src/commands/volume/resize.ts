/** `keelson volume update`: grow a volume while it is in use. */
import { ResizeVolumeResponse, VolumeServiceService } from '@keelson/shared/api'
import { size } from '../../output/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  required,
  sizeBytes,
  waitFlags,
} from '../../verb/index.ts'
import { volumeKind } from './kind.ts'
import { waitForVolume } from './wait.ts'

/** `volume update`. */
export const resize = defineVerb({
  name: 'update',
  summary: 'grow a volume while it is in use',
  description: 'Volumes cannot shrink. The file system on the volume must be grown separately.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    size: required(sizeBytes('new size, at least the current size')),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['volume update data --size 20GiB', 'volume update data --size 1TiB --dry-run'],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(VolumeServiceService.resizeVolume, {
      name,
      sizeBytes: flags.size,
      dryRun: flags.dryRun,
    })

    const asked = requireResponseField(response.volume, `volume "${name}"`)
    if (flags.dryRun) {
      const outcome = `would grow to ${size(flags.size)}`
      const json = ResizeVolumeResponse.toJSON(response)
      return session.print(outcomeView(`volume/${name}`, outcome, json))
    }

    const goal = { sizeBytes: asked.spec?.sizeBytes ?? flags.size }
    const volume = flags.wait ? await waitForVolume(session, asked, goal) : asked
    const json = ResizeVolumeResponse.toJSON({ ...response, volume })
    await session.print(rowView(volumeKind, volume, json))
  },
})
