/**
 * Creates PersistentVolumeClaims for existing volumes. The claim names its volume and the volume's
 * labels name the claim, so the PersistentVolume can be created, and recreated if it is lost.
 */
import type { Volume } from '@keelson/shared/api'
import { ifFound, isCode } from '@keelson/shared/errors'
import type { KubeMeta, KubeObject } from '../../api-server/index.ts'
import { claimOf, isReplicated } from '../../cluster/index.ts'
import type { ControllerContext } from '../context.ts'
import { CLAIMS, type Claim, labelsOfClaimed } from '../persistent-volume/index.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { DATA_VOLUMES } from './objects.ts'

/** A claim for a volume. */
export interface ClaimRequest {
  readonly namespace: string
  readonly name: string
  /** Class of Kubernetes; one that allows it is needed to grow. */
  readonly storageClass: string
  readonly owner?: KubeMeta['ownerReferences']
  /** What CDI is to fill it with, in its words; absent if the volume has its data. */
  readonly fill?: object
}

/** The object that makes the claim: the claim itself, or a DataVolume that makes and fills it. */
export function claimObject(volume: Volume, claiming: ClaimRequest): KubeObject & { spec: object } {
  const { fill, name, namespace, owner, storageClass } = claiming
  const metadata = {
    name,
    namespace,
    labels: MANAGED_BY_LABEL,
    ...(owner && { ownerReferences: owner }),
  }

  const claim = {
    // A migrating VM briefly has its disks on two nodes; an unreplicated volume stays on one.
    accessModes: [isReplicated(volume) ? 'ReadWriteMany' : 'ReadWriteOnce'],
    resources: { requests: { storage: `${volume.spec!.sizeBytes / 1_024n}Ki` } },
    storageClassName: storageClass,
    volumeMode: 'Block',
    volumeName: volume.meta!.name,
  }
  if (!fill) return { metadata, spec: claim }

  const annotations = {
    // Filled where it is, rather than in another volume that would then take its name.
    'cdi.kubevirt.io/storage.usePopulator': 'false',
    'cdi.kubevirt.io/storage.bind.immediate.requested': 'true',
    'cdi.kubevirt.io/storage.deleteAfterCompletion': 'false',
  }

  return { metadata: { ...metadata, annotations }, spec: { source: fill, pvc: claim } }
}

/** Creates the function that gives a volume its claim and returns the obstacle, if any. */
export function createClaimer({ api, cluster, objects }: ControllerContext) {
  const claims = objects<Claim>(CLAIMS)

  return async (volume: Volume, claiming: ClaimRequest): Promise<string | undefined> => {
    await claims.listed
    const { fill, name, namespace, storageClass } = claiming
    const key = `${namespace}/${name}`
    const other = claimOf(volume)
    const handle = volume.meta!.name
    if (other !== undefined && other !== key) {
      return `volume "${handle}" belongs to PersistentVolumeClaim ${other}`
    }

    const claim = claims.all().get(key)
    if (claim && claim.spec.volumeName !== handle) {
      return `PersistentVolumeClaim ${key} already exists and does not refer to volume "${handle}"`
    }

    if (!claim) {
      const kind = fill ? DATA_VOLUMES : CLAIMS
      await api.create(kind, claimObject(volume, claiming)).catch((error) => {
        if (!isCode(error, 'ALREADY_EXISTS')) throw error
      })

      // Only then it can have its volume.
      if (fill) return `waiting for CDI to create PersistentVolumeClaim ${key}`
    }

    if (other === undefined) {
      const claimed = { namespace, name, storageClass, volumeMode: 'Block' as const }
      const setLabels = labelsOfClaimed(claimed)
      await ifFound(cluster.api.resources.updateLabels({ kind: 'volume', name: handle, setLabels }))
    }

    return undefined
  }
}
