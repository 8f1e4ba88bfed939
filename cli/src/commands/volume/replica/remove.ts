/** `keelson volume replica remove`: remove a replica from a volume. */
import { RemoveReplicaResponse, ReplicaPhase, VolumeServiceService } from '@keelson/shared/api'
import { outcomeView, requireResponseField, rowView } from '../../../resource/index.ts'
import {
  argument,
  defineVerb,
  mutationFlags,
  required,
  text,
  waitFlags,
} from '../../../verb/index.ts'
import { waitForOperation } from '../../operation/index.ts'
import { volumeKind } from '../kind.ts'
import { isRetired, replicasOf } from '../replicas.ts'
import { type VolumeGoal, waitForVolume } from '../wait.ts'

/** `volume replica remove`. */
export const remove = defineVerb({
  name: 'remove',
  summary: 'remove a replica from a volume',
  description:
    'Fails for the last healthy replica, and on a node where the volume is in use. ' +
    'The replica keeps its data until the others are proven current. ' +
    'Snapshots that only this node has are transferred to another replica.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    node: required(text('name', 'node of the replica', { complete: 'node' })),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'volume replica remove data --node n2',
    'volume replica remove data --node n2 --dry-run',
  ],
  async run({ args: { name }, flags: { dryRun, node, wait }, session }) {
    const client = await session.client()
    const { removeReplica } = VolumeServiceService
    const response = await client.call(removeReplica, { volume: name, node, dryRun })
    if (dryRun) {
      const json = RemoveReplicaResponse.toJSON(response)
      const outcome = `would lose its replica on ${node}`
      return session.print(outcomeView(`volume/${name}`, outcome, json))
    }

    const asked = requireResponseField(response.volume, `volume "${name}"`)
    const move = asked.status?.move
    if (wait && move?.fromNode === node) await waitForOperation(session, move.operation)

    const volume = wait ? await waitForVolume(session, asked, withoutReplicaOn(node)) : asked
    await session.print(rowView(volumeKind, volume, RemoveReplicaResponse.toJSON({ volume })))
  },
})

function withoutReplicaOn(node: string): VolumeGoal {
  let wasRetired = false

  return {
    what: `rid of its replica on ${node}`,
    isReached: (volume) => replicasOf(volume).every((replica) => replica.node !== node),
    whyAbandoned(volume) {
      const replica = replicasOf(volume).find((one) => one.node === node)!
      wasRetired ||= isRetired(volume, replica)

      if (!wasRetired || replica.phase === ReplicaPhase.REPLICA_PHASE_DELETING) return undefined
      return `the replica on ${node} stays, because no other is known to have every write`
    },
  }
}
