/** `keelson volume verify`: compare a volume's replicas block by block (DRBD online verify). */
import { GetVolumeResponse, VerifyVolumeResponse, VolumeServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { size } from '../../output/index.ts'
import { outcomeView, requireResponseField } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, waitFlags } from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'

/** `volume verify`. */
export const verify = defineVerb({
  name: 'verify',
  summary: "compare a volume's replicas block by block (DRBD online verify)",
  description:
    'Reads all data and changes nothing. Exits with 0 only if all replicas are identical.',
  args: { name: argument('name of the volume', 'volume') },
  flags: { ...mutationFlags, ...waitFlags },
  examples: ['volume verify data --timeout 2h', 'volume verify data --no-wait'],
  async run({ args: { name }, flags: { dryRun, wait }, session }) {
    const client = await session.client()
    const response = await client.call(VolumeServiceService.verifyVolume, { volume: name, dryRun })
    const subject = `volume/${name}`
    if (dryRun || !wait) {
      const outcome = dryRun ? 'would be compared' : `is being compared (${response.operation})`
      return session.print(outcomeView(subject, outcome, VerifyVolumeResponse.toJSON(response)))
    }

    await waitForOperation(session, response.operation)

    const after = await client.call(VolumeServiceService.getVolume, { name })
    const { status } = requireResponseField(after.volume, `volume "${name}"`)
    const differing = requireResponseField(
      status?.verification,
      'result of the comparison',
    ).outOfSyncBytes

    const outcome = differing === 0n ? 'is equal everywhere' : `differs in ${size(differing)}`
    await session.print(outcomeView(subject, outcome, GetVolumeResponse.toJSON(after)))

    if (differing > 0n) {
      throw new KeelsonError('DATA_LOSS', `replicas of volume "${name}" differ`, {
        details: [`keelson volume show ${name} names the nodes that differ`],
      })
    }
  },
})
