/** `keelson volume replica add`: add a replica to a volume and synchronize it online. */
import { AddReplicaResponse, VolumeServiceService } from '@keelson/shared/api'
import { requireResponseField, rowView } from '../../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text, waitFlags } from '../../../verb/index.ts'
import { waitForOperation } from '../../operation/index.ts'
import { volumeKind } from '../kind.ts'
import { placementView } from '../placement.ts'

/** `volume replica add`. */
export const add = defineVerb({
  name: 'add',
  summary: 'add a replica to a volume and synchronize it online',
  description:
    'Cancelling the operation before the initial sync completes removes the new replica.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: text('name', 'target node (default: chosen by the scheduler)', { complete: 'node' }),
    pool: text('name', 'target pool (default: any eligible pool)', { complete: 'pool' }),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume replica add data',
    'volume replica add data --node n4 --dry-run',
    'volume replica add data --node n4 --pool fast --timeout 2h',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(VolumeServiceService.addReplica, {
      volume: name,
      node: flags.node ?? '',
      pool: flags.pool ?? '',
      dryRun: flags.dryRun,
    })

    const json = AddReplicaResponse.toJSON(response)
    if (flags.dryRun) {
      return session.print(
        placementView(`volume/${name}`, { json, report: response.placementReport }),
      )
    }

    if (!flags.wait) return session.print(rowView(volumeKind, response.volume, json))

    await waitForOperation(session, response.operation)

    const after = await client.call(VolumeServiceService.getVolume, { name })
    const volume = requireResponseField(after.volume, `volume "${name}"`)
    const added = AddReplicaResponse.toJSON({ ...response, volume })
    await session.print(rowView(volumeKind, volume, added))
  },
})
