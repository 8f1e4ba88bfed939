/** Creates and watches a lab cluster's volumes through the API. */
import {
  AttachVolumeRequest,
  CreateVolumeRequest,
  ListVolumesRequest,
  type Volume,
  VolumePhase,
  VolumeServiceService,
} from '@keelson/shared/api'
import { type PlainClient, until } from '../../programs/index.ts'
import { LONG, VOLUME_BYTES } from './by-hand.ts'

/** Makes replicated volumes at once; resolves when every host reports every replica equal. */
export async function createVolumes(
  client: PlainClient,
  names: readonly string[],
  replicas = 2,
): Promise<void> {
  const spec = { sizeBytes: BigInt(VOLUME_BYTES), replicas, pool: 'fast' }
  await Promise.all(
    names.map((name) =>
      client.call(
        VolumeServiceService.createVolume,
        CreateVolumeRequest.fromPartial({ name, spec }),
      ),
    ),
  )
  await untilVolumes(client, `${names.join(', ')} to be equal`, (volumes) =>
    names.every((name) => isEqual(volumes.get(name))),
  )
}

/** Requests an attach; the node promotes the device a moment later. */
export async function attachVolume(
  client: PlainClient,
  volume: string,
  node: string,
): Promise<void> {
  await client.call(
    VolumeServiceService.attachVolume,
    AttachVolumeRequest.fromPartial({ volume, node }),
  )
}

/** Deletes volumes; resolves when nothing is left of them. */
export async function deleteVolumes(client: PlainClient, names: readonly string[]): Promise<void> {
  await Promise.all(
    names.map((name) => client.call(VolumeServiceService.deleteVolume, { name, dryRun: false })),
  )
  await untilVolumes(client, `${names.join(', ')} to go`, (volumes) =>
    names.every((name) => !volumes.has(name)),
  )
}

async function untilVolumes(
  client: PlainClient,
  what: string,
  isTrue: (volumes: ReadonlyMap<string, Volume>) => boolean,
): Promise<void> {
  const page = ListVolumesRequest.fromPartial({ pageSize: 1000 })

  const look = async () => {
    const { volumes } = await client.call(VolumeServiceService.listVolumes, page)
    return isTrue(new Map(volumes.map((volume) => [volume.meta!.name, volume]))) || undefined
  }

  await until(what, look, LONG.timeoutMs)
}

function isEqual(volume: Volume | undefined): boolean {
  const { phase, replicas = [] } = volume?.status ?? {}
  return (
    phase === VolumePhase.VOLUME_PHASE_READY &&
    replicas.every(({ replication }) => replication?.disk === 'UpToDate')
  )
}
