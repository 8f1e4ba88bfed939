/**
 * Maps volume and snapshot manifests to the API calls with which `keelson apply` creates or changes
 * them.
 */
import { SnapshotServiceService, type Volume, VolumeServiceService } from '@keelson/shared/api'
import { isHidden, isImageCopy, isVmDiskSnapshotName } from '@keelson/shared/model'
import type { ManifestCall, ManifestHandling, Values } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'
import { waitForSnapshot } from '../snapshot/wait.ts'
import { waitForVolume } from './wait.ts'

export const volumeManifest: ManifestHandling = {
  create: restore,
  changes: { sizeBytes: resize, deletionProtection: protect },
  isInternal: isImageCopy,
  ignores: (spec) => (spec.image || isClone(spec) ? ['sourceSnapshot'] : []),
  caveat: (spec) =>
    isClone(spec) ? 'was a clone and starts empty; keelson volume clone copies data' : undefined,
  verbs: {
    replicas: 'volume replica',
    storageClass: 'volume migrate',
    nodes: 'volume migrate',
    pool: 'volume migrate',
  },
}

export const snapshotManifest: ManifestHandling = {
  isInternal: isVmDiskSnapshotName,
  create: (_, { volume = '' }) => ({
    method: SnapshotServiceService.createSnapshot,
    request: { volume },
    prepare: (session) => volumeReady(session, String(volume)),
  }),
}

/** A clone names a snapshot that no manifest can create. */
function isClone({ image, sourceSnapshot }: Values): boolean {
  const name = String(sourceSnapshot)
  return !image && (isHidden(name) || isVmDiskSnapshotName(name))
}

function restore(volume: string, { sourceSnapshot, ...spec }: Values): ManifestCall | undefined {
  if (!sourceSnapshot) return undefined

  const name = String(sourceSnapshot)
  const { deletionProtection, replicas = 0, sizeBytes = 0, storageClass = '' } = spec
  return {
    method: SnapshotServiceService.restoreSnapshot,
    request: { snapshot: name, volume, replicas, sizeBytes, storageClass, deletionProtection },
    async prepare(session) {
      const client = await session.client()
      const { snapshot } = await client.call(SnapshotServiceService.getSnapshot, { name })
      if (snapshot) await waitForSnapshot(session, snapshot, 'ready')
    },
  }
}

function resize(name: string, value: unknown): ManifestCall {
  const sizeBytes = String(value ?? 0)
  return {
    method: VolumeServiceService.resizeVolume,
    request: { name, sizeBytes },
    prepare: (session) => volumeReady(session, name),
    settle: (session, volume) =>
      waitForVolume(session, volume as Volume, { sizeBytes: BigInt(sizeBytes) }),
  }
}

function protect(name: string, value: unknown): ManifestCall {
  return { method: VolumeServiceService.protectVolume, request: { name, enabled: value === true } }
}

/** Waits until the volume of that name is Ready. */
export async function volumeReady(session: Session, name: string): Promise<void> {
  const client = await session.client()
  const { volume } = await client.call(VolumeServiceService.getVolume, { name })
  if (volume) await waitForVolume(session, volume, 'ready')
}
