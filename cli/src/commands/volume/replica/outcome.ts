/** Prints the outcome of a request that places a new replica. */
import { type AddReplicaResponse, VolumeServiceService } from '@keelson/shared/api'
import { requireResponseField, rowView } from '../../../resource/index.ts'
import type { Session } from '../../../verb/index.ts'
import { waitForOperation } from '../../operation/index.ts'
import { volumeKind } from '../kind.ts'
import { placementView } from '../placement.ts'

/** Prints the placement of a dry run, or else the volume, after its operation if `wait` is set. */
export async function printOutcome<R extends AddReplicaResponse>(
  session: Session,
  { dryRun, name, wait }: { dryRun: boolean; name: string; wait: boolean },
  response: R,
  toJson: (response: R) => unknown,
): Promise<void> {
  const json = toJson(response)
  const report = response.placementReport
  if (dryRun) return session.print(placementView(`volume/${name}`, { json, report }))
  if (!wait) return session.print(rowView(volumeKind, response.volume, json))

  await waitForOperation(session, response.operation)

  const client = await session.client()
  const after = await client.call(VolumeServiceService.getVolume, { name })
  const volume = requireResponseField(after.volume, `volume "${name}"`)
  await session.print(rowView(volumeKind, volume, toJson({ ...response, volume })))
}
