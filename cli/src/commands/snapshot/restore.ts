/** `keelson snapshot restore`: restore a snapshot to a new volume. */
import { RestoreSnapshotResponse, SnapshotServiceService } from '@keelson/shared/api'
import { outcomeView, present, rowView } from '../../resource/index.ts'
import { argument, defineVerb, mutating, waiting } from '../../verb/index.ts'
import { copyFlags, copyWish, volumeKind, waitForVolume } from '../volume/index.ts'

/** `snapshot restore`. */
export const restore = defineVerb({
  name: 'restore',
  summary: 'restore a snapshot to a new volume',
  description: 'The original volume is not changed.',
  args: { name: argument('name of the snapshot', 'snapshot') },
  flags: {
    ...copyFlags,
    ...mutating,
    ...waiting,
  },
  examples: [
    'snapshot restore data-monday --to data-restored',
    'snapshot restore data-monday --to data-larger --size 20GiB',
    'snapshot restore log-monday --to log-safe --replicas 2',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(SnapshotServiceService.restoreSnapshot, {
      snapshot: name,
      volume: flags.to,
      ...copyWish(flags),
      dryRun: flags.dryRun,
    })
    if (flags.dryRun) {
      const json = RestoreSnapshotResponse.toJSON(response)
      const outcome = `would be created from snapshot/${name}`
      return session.print(outcomeView(`volume/${flags.to}`, outcome, json))
    }
    const begun = present(response.volume, `volume "${flags.to}"`)
    const volume = flags.wait ? await waitForVolume(session, begun, 'ready') : begun
    const json = RestoreSnapshotResponse.toJSON({ ...response, volume })
    await session.print(rowView(volumeKind, volume, json))
  },
})
