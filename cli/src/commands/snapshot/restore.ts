/** `keelson snapshot restore`: restore a snapshot to a new volume. */
import { RestoreSnapshotResponse, SnapshotServiceService } from '@keelson/shared/api'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, safeRetryFlags, waitFlags } from '../../verb/index.ts'
import { copyFlags, copyRequestFields, volumeKind, waitForVolume } from '../volume/index.ts'

/** `snapshot restore`. */
export const restore = defineVerb({
  name: 'restore',
  summary: 'restore a snapshot to a new volume',
  description: 'The original volume is not changed.',
  args: { name: argument('name of the snapshot', 'snapshot') },
  flags: {
    ...copyFlags,
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'snapshot restore data-monday --name data-restored',
    'snapshot restore data-monday --name data-larger --size 20GiB',
    'snapshot restore log-monday --name log-safe --replicas 2',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const request = {
      snapshot: name,
      volume: flags.name,
      ...copyRequestFields(flags),
      dryRun: flags.dryRun,
    }

    const response = await client.callOnce(
      SnapshotServiceService.restoreSnapshot,
      request,
      flags.requestId,
    )
    if (response.warning) session.progress.warn(response.warning)

    if (flags.dryRun) {
      const json = RestoreSnapshotResponse.toJSON(response)
      const outcome = `would be created from snapshot/${name}`
      return session.print(outcomeView(`volume/${flags.name}`, outcome, json))
    }

    const begun = requireResponseField(response.volume, `volume "${flags.name}"`)
    const volume = flags.wait ? await waitForVolume(session, begun, 'ready') : begun
    const json = RestoreSnapshotResponse.toJSON({ ...response, volume })
    await session.print(rowView(volumeKind, volume, json))
  },
})
