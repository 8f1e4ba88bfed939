/** Finds a VMDisk's StorageClass and converts it to volume settings. */
import { DRIVER } from '@keelson/shared/csi'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'

/** Classes of Kubernetes. */
export const STORAGE_CLASSES: ObjectKind = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  plural: 'storageclasses',
}

/** A class of Kubernetes, as far as it decides about volumes. */
export interface DiskClass extends KubeObject {
  readonly provisioner: string
  readonly parameters?: Readonly<Record<string, string>>
}

const DEFAULT = 'storageclass.kubernetes.io/is-default-class'

/** Finds the named or default storage class, or explains why there is none. */
export function findClass(
  name: string,
  classes: ReadonlyMap<string, DiskClass>,
): DiskClass | string {
  const all = [...classes.values()]
  const ours = all.filter(({ provisioner }) => provisioner === DRIVER)
  const names = `Keelson's classes are ${ours.map(({ metadata }) => metadata.name).join(', ')}`
  const found = name
    ? classes.get(name)
    : all.find(({ metadata }) => metadata.annotations?.[DEFAULT] === 'true')
  if (!found) {
    return name
      ? `there is no StorageClass "${name}"; ${names}`
      : `there is no default StorageClass: set storageClass; ${names}`
  }

  if (found.provisioner === DRIVER) return found
  return `StorageClass "${found.metadata.name}" is provisioned by ${found.provisioner}, not by Keelson; ${names}`
}

/** What a class asks for, in the words of a volume's spec. */
export function classToVolumeSettings({ parameters = {} }: DiskClass) {
  const { class: storageClass = '', pool = '', replicas = '0' } = parameters
  return { storageClass, pool, replicas: Number(replicas) }
}
