/** `keelson volume replica add`: add a replica to a volume and synchronize it online. */

import { AddReplicaResponse, VolumeServiceService } from '@keelson/shared/api'
import { argument, defineVerb, mutationFlags, text, waitFlags } from '../../../verb/index.ts'
import { printOutcome } from './outcome.ts'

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

    await printOutcome(session, { ...flags, name }, response, AddReplicaResponse.toJSON)
  },
})
