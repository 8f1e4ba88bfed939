/** `keelson volume clone`: clone a volume. */
import { CloneVolumeResponse, GetVolumeResponse, VolumeServiceService } from '@keelson/shared/api'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, safeRetryFlags, waitFlags } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { copyFlags, copyRequestFields } from './copy-flags.ts'
import { volumeKind } from './kind.ts'

/** `volume clone`. */
export const clone = defineVerb({
  name: 'clone',
  summary: 'clone a volume',
  description: 'The clone is a point-in-time copy. The source volume can stay in use.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    ...copyFlags,
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume clone data --name data-test',
    'volume clone data --name larger --size 20GiB',
    'volume clone log --name log-2 --replicas 2',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const request = {
      volume: name,
      name: flags.name,
      ...copyRequestFields(flags),
      dryRun: flags.dryRun,
    }

    const response = await client.callOnce(
      VolumeServiceService.cloneVolume,
      request,
      flags.requestId,
    )
    if (response.warning) session.progress.warn(response.warning)

    if (flags.dryRun || !flags.wait) {
      const outcome = flags.dryRun ? 'would be cloned from' : 'is being cloned from'
      const json = CloneVolumeResponse.toJSON(response)
      return session.print(outcomeView(`volume/${flags.name}`, `${outcome} volume/${name}`, json))
    }

    if (response.operation !== '') await waitForOperation(session, response.operation)

    const after = await client.call(VolumeServiceService.getVolume, { name: flags.name })
    const volume = requireResponseField(after.volume, `volume "${flags.name}"`)
    await session.print(rowView(volumeKind, volume, GetVolumeResponse.toJSON(after)))
  },
})
