/** CSI calls that create, list and delete snapshots. */
import { type Snapshot, SnapshotPhase } from '@keelson/shared/api'
import { requiredName } from '@keelson/shared/csi'
import type { Snapshot as CsiSnapshot, ControllerService as Methods } from '@keelson/shared/csi-api'
import { ifFound, isCode } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Cluster } from '../cluster/index.ts'
import { paginateByName } from './page.ts'
import { toKeelsonName } from './request.ts'
import { waitForDeletion, waitForResource } from './wait.ts'

type Handlers = Pick<
  ServiceHandlers<Methods>,
  'createSnapshot' | 'deleteSnapshot' | 'listSnapshots'
>

/** A copy may take hours; until then Kubernetes asks again whether it is ready. */
const SOON_MS = 10_000

export function snapshotHandlers({ api, snapshots }: Cluster): Handlers {
  return {
    async createSnapshot(request, context) {
      const volume = requiredName('source_volume_id', request.sourceVolumeId)
      const name = toKeelsonName(requiredName('name', request.name))
      const snapshot = await takeOnce(api, name, volume)
      const deadlineMs = Math.min(context.deadlineMs, Date.now() + SOON_MS)
      const taken = { ...ofSnapshot(name), isSettled: isReady }
      const ready = await waitForResource(snapshots, taken, { ...context, deadlineMs }).catch(
        () => undefined,
      )

      return { snapshot: csiSnapshot(ready ?? snapshot) }
    },

    async deleteSnapshot({ snapshotId }, context) {
      const name = requiredName('snapshot_id', snapshotId)
      const { snapshot } = (await ifFound(api.snapshots.deleteSnapshot({ name }))) ?? {}
      if (snapshot) await waitForDeletion(snapshots, ofSnapshot(name), snapshot.meta!, context)
      return {}
    },

    async listSnapshots({ maxEntries, snapshotId, sourceVolumeId, startingToken }) {
      const there = [...snapshots.all().values()].filter(
        ({ meta, spec }) =>
          !meta?.deletionRequestedAt &&
          (snapshotId === '' || meta?.name === snapshotId) &&
          (sourceVolumeId === '' || spec?.volume === sourceVolumeId),
      )

      const { items, nextToken } = paginateByName(there, maxEntries, startingToken)
      return { entries: items.map((item) => ({ snapshot: csiSnapshot(item) })), nextToken }
    },
  }
}

/** CSI identifies a retry by the name, which Kubernetes derives from the object's UID. */
async function takeOnce(api: Cluster['api'], name: string, volume: string): Promise<Snapshot> {
  try {
    return (await api.snapshots.createSnapshot({ name, volume })).snapshot!
  } catch (error) {
    if (!isCode(error, 'ALREADY_EXISTS')) throw error

    // A volume outlives its snapshots, so its name cannot have passed to another volume.
    const { snapshot } = await api.snapshots.getSnapshot({ name })
    const source = await api.volumes.getVolume({ name: volume })
    if (snapshot!.spec!.volume !== source.volume!.meta!.name) throw error
    return snapshot!
  }
}

function isReady(item: Snapshot | undefined): boolean {
  return item?.status?.phase === SnapshotPhase.SNAPSHOT_PHASE_READY
}

function ofSnapshot(name: string) {
  return {
    kind: 'snapshot',
    name,
    problemsOf: ({ status }: Snapshot) =>
      status!.replicas.flatMap(({ message, node }) => (message ? [`${node}: ${message}`] : [])),
  }
}

function csiSnapshot(snapshot: Snapshot): CsiSnapshot {
  return {
    sizeBytes: snapshot.status!.sizeBytes,
    snapshotId: snapshot.meta!.name,
    sourceVolumeId: snapshot.spec!.volume,
    creationTime: snapshot.meta!.createdAt,
    readyToUse: isReady(snapshot),
  }
}
