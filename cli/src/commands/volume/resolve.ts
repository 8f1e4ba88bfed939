/** `keelson volume resolve`: resolve a split brain by discarding the changes of one replica. */
import { ResolveSplitBrainResponse, VolumeServiceService } from '@keelson/shared/api'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, required, text, waitFlags } from '../../verb/index.ts'
import { type VolumeGoal, waitForVolume } from './wait.ts'

/** `volume resolve`. */
export const resolve = defineVerb({
  name: 'resolve',
  summary: 'resolve a split brain by discarding the changes of one replica',
  description:
    'Data written on the discarded node since the split is lost, and its replica is ' +
    'resynchronized from the survivor. Use volume show to see which replicas have diverged.',
  args: { name: argument('name of the volume', 'volume') },
  flags: {
    discard: required(
      text('node', 'node whose changes are discarded (the split-brain victim)', {
        complete: 'node',
      }),
    ),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['volume resolve data --discard n2 --dry-run', 'volume resolve data --discard n2'],
  async run({ args: { name }, flags: { discard, dryRun, wait }, session }) {
    const client = await session.client()
    const response = await client.call(VolumeServiceService.resolveSplitBrain, {
      volume: name,
      discardNode: discard,
      dryRun,
    })

    const asked = requireResponseField(response.volume, `volume "${name}"`)
    const waits = wait && !dryRun
    const volume = waits ? await waitForVolume(session, asked, together) : asked
    const gives = dryRun ? 'would discard' : waits ? 'discarded' : 'is discarding'
    const json = ResolveSplitBrainResponse.toJSON({ volume })
    await session.print(outcomeView(`volume/${name}`, `${gives} the changes of ${discard}`, json))
  },
})

const together: VolumeGoal = {
  what: 'recovered from split brain',
  isReached: ({ status }) => status?.discardingNode === '',
}
