/** `keelson volume replica migrate`: move a replica and its snapshots to another node. */

import { MoveReplicaResponse, VolumeServiceService } from '@keelson/shared/api'
import {
  argument,
  defineVerb,
  mutationFlags,
  required,
  text,
  toggle,
  waitFlags,
} from '../../verb/index.ts'
import { printOutcome } from './replica/outcome.ts'

/** `volume replica migrate`. */
export const move = defineVerb({
  name: 'migrate',
  summary: 'move a replica and its snapshots to another node',
  description:
    'The new replica is synchronized before the old one is removed; until then the operation ' +
    "can be cancelled. The replica's snapshots are transferred too. A replicated " +
    'volume stays usable, but must not be attached on the source node (with --no-wait, the move ' +
    'ends after the detach). An unreplicated volume moves offline and must be unused.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: required(text('name', 'source node of the replica', { complete: 'node' })),
    to: text('node', 'target node (default: chosen by the scheduler)', { complete: 'node' }),
    pool: text('name', 'target pool (default: any eligible pool)', { complete: 'pool' }),
    leaveSnapshots: toggle('transfer only unscheduled snapshots that no other replica has'),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume replica migrate data --node n1',
    'volume replica migrate data --node n1 --to n4 --dry-run',
  ],
  async run({ args: { name }, flags, session }) {
    const client = await session.client()
    const response = await client.call(VolumeServiceService.moveReplica, {
      volume: name,
      fromNode: flags.node,
      toNode: flags.to ?? '',
      toPool: flags.pool ?? '',
      leaveSnapshots: flags.leaveSnapshots,
      dryRun: flags.dryRun,
      requireDetached: flags.wait,
    })

    await printOutcome(session, { ...flags, name }, response, MoveReplicaResponse.toJSON)
  },
})
