/** The kinds and types of PersistentVolumes and their claims. */
import { DRIVER } from '@keelson/shared/csi'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'

/** PersistentVolumeClaims. */
export const CLAIMS: ObjectKind = {
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  plural: 'persistentvolumeclaims',
  namespaced: true,
}
export const PERSISTENT_VOLUMES: ObjectKind = {
  apiVersion: 'v1',
  kind: 'PersistentVolume',
  plural: 'persistentvolumes',
}

export interface Claim extends KubeObject {
  readonly spec: { readonly volumeName?: string; readonly storageClassName?: string }
}

/** A volume as Kubernetes knows it. */
export interface PersistentVolume extends KubeObject {
  readonly spec: {
    readonly accessModes?: readonly string[]
    readonly capacity?: { readonly storage: string }
    readonly claimRef?: { readonly name: string; readonly namespace: string; readonly uid?: string }
    readonly csi?: {
      readonly driver: string
      readonly volumeHandle: string
      readonly fsType?: string
    }
    readonly nodeAffinity?: object
    readonly persistentVolumeReclaimPolicy?: string
    readonly storageClassName?: string
    readonly volumeMode?: string
  }
}

/** Name of the volume of Keelson behind one of Kubernetes; undefined if it is another driver's. */
export function handleOf(volume: PersistentVolume | undefined): string | undefined {
  const { csi } = volume?.spec ?? {}
  return csi?.driver === DRIVER ? csi.volumeHandle : undefined
}
