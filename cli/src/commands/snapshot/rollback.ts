/** `keelson snapshot rollback`: roll a volume back to one of its snapshots. */
import {
  RollbackSnapshotResponse,
  SnapshotServiceService,
  VolumeServiceService,
} from '@keelson/shared/api'
import { withRequestId } from '../../client/index.ts'
import { outcomeView, requireResponseField, rowView, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, safeRetryFlags, waitFlags } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { volumeKind, waitForVolume } from '../volume/index.ts'

/** `snapshot rollback`. */
export const rollback = defineVerb({
  name: 'rollback',
  summary: 'roll a volume back to one of its snapshots',
  description:
    'Data written after the snapshot is lost; take another snapshot first if you may need it. ' +
    'Fails while the volume is attached. To create a new volume instead, use snapshot restore.',
  args: { name: argument('name of the snapshot', 'snapshot') },
  flags: { ...safeRetryFlags, ...mutationFlags, ...waitFlags },
  examples: ['snapshot rollback data-monday --dry-run', 'snapshot rollback data-monday'],
  run: ({ args: { name }, flags, session }) =>
    withRequestId(flags, session.progress, async (requestId) => {
      const { dryRun, wait } = flags
      const client = await session.client()
      const { rollbackSnapshot } = SnapshotServiceService
      const response = await client.call(rollbackSnapshot, { snapshot: name, dryRun, requestId })
      const begun = requireResponseField(response.volume, `volume of snapshot "${name}"`)
      if (dryRun || !wait) {
        const outcome = `${dryRun ? 'would return' : 'returns'} to snapshot/${name}`
        const json = RollbackSnapshotResponse.toJSON(response)
        return session.print(outcomeView(subjectOf(volumeKind, begun), outcome, json))
      }

      await waitForOperation(session, response.operation)

      const request = { name: volumeKind.id(begun) }
      const after = await client.call(VolumeServiceService.getVolume, request)
      const returned = requireResponseField(after.volume, `volume "${request.name}"`)
      const volume = await waitForVolume(session, returned, 'ready')
      const json = RollbackSnapshotResponse.toJSON({ ...response, volume })
      await session.print(rowView(volumeKind, volume, json))
    }),
})
