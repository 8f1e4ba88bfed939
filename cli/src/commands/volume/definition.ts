/** What volumes have of their own in the verbs that all resources share. */
import { type Volume, VolumeServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import type { Resource, Values } from '../../resource/index.ts'
import { type Session, text } from '../../verb/index.ts'
import { describeVolume } from './describe.ts'
import { volumeKind } from './kind.ts'
import { resyncsOf } from './resyncs.ts'
import { waitForVolume } from './wait.ts'

/** Volumes. */
export const volumeDefinition: Resource<'Volume'> = {
  resource: 'Volume',
  kind: volumeKind,
  example: 'data',
  list: {
    filters: {
      node: text('name', 'only volumes with a replica on this node', { complete: 'node' }),
    },
    examples: ['volume list', 'volume list --node n1 -o wide', 'volume list -l app=db -o json'],
  },
  show: {
    summary: "show a volume's replicas, DRBD connections and device paths",
    async describe(session, volume: Volume) {
      const resyncs = await resyncsOf(session, volume)
      return (to, nowMs) => describeVolume(volume, to, nowMs, resyncs)
    },
  },
  remove: {
    summary: 'delete a volume and its data',
    description: 'Fails while the volume has snapshots.',
  },
  wait: waitForVolume,
  manifest: {
    create: specToCreate,
    changes: {
      sizeBytes: grow,
    },
    verbs: {
      replicas: 'volume replica',
      storageClass: 'volume clone',
      ...{ nodes: 'volume move', pool: 'volume move' },
    },
  },
}

async function grow(
  session: Session,
  name: string,
  value: unknown,
  { dryRun, wait }: { readonly dryRun: boolean; readonly wait: boolean },
): Promise<void> {
  const client = await session.client()
  const sizeBytes = BigInt(String(value ?? 0))
  const { resizeVolume } = VolumeServiceService
  const { volume } = await client.call(resizeVolume, { name, sizeBytes, dryRun })
  if (wait && !dryRun && volume) await waitForVolume(session, volume, { sizeBytes })
}

function specToCreate(spec: Values): Values {
  // By way of which snapshot an image came is nobody's wish.
  if (spec.image) return { spec: { ...spec, sourceSnapshot: '' } }
  if (!spec.sourceSnapshot) return { spec }
  const problem = `spec.sourceSnapshot: its data comes from snapshot "${spec.sourceSnapshot}"`
  throw usageError(problem, 'keelson snapshot restore makes it, or leave the field out')
}
