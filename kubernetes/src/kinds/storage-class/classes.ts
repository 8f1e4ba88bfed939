/** Maintains a StorageClass for each Keelson storage class, and two built-in ones. */

import type { StorageClass } from '@keelson/shared/api'
import { DRIVER } from '@keelson/shared/csi'
import { sameData } from '@keelson/shared/model'
import type { KubeObject, ObjectKind } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'

/** StorageClasses. */
export const STORAGE_CLASS_KIND: ObjectKind = {
  apiVersion: 'storage.k8s.io/v1',
  kind: 'StorageClass',
  plural: 'storageclasses',
}

/** The immutable part of a Kubernetes StorageClass. */
interface Rules {
  readonly provisioner: string
  readonly parameters: Readonly<Record<string, string>>
  readonly reclaimPolicy: string
  readonly volumeBindingMode: string
}

/** A class of Kubernetes. */
export interface KubeClass extends KubeObject, Rules {
  readonly allowVolumeExpansion: boolean
}

/** What they mean without a class of Keelson of that name. */
const FROM_THE_START: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  local: { replicas: '1' },
  replicated: { replicas: '2' },
}

/** The class of this name as it should be; undefined if there should be none. */
export function desiredStorageClass(
  name: string,
  classes: ReadonlyMap<string, StorageClass>,
): KubeClass | undefined {
  const known = classes.get(name)
  const parameters = known ? { class: name } : FROM_THE_START[name]
  if (!parameters) return undefined

  const filesystem = known?.spec?.filesystem
  const copies = known?.spec?.replicas ?? Number(parameters.replicas)
  return {
    metadata: { name, labels: MANAGED_BY_LABEL },
    provisioner: DRIVER,
    parameters: {
      ...parameters,
      ...(filesystem && { 'csi.storage.k8s.io/fstype': filesystem }),
    },
    reclaimPolicy: 'Delete',
    allowVolumeExpansion: true,
    // A single copy is made where its pod is to run. Others are there first, and the scheduler
    // hears where: that brings the pod to its data.
    volumeBindingMode: copies === 1 ? 'WaitForFirstConsumer' : 'Immediate',
  }
}

/** Creates the controller; its keys are names of classes. */
export function createStorageClassController({
  api,
  cluster,
  objects,
  tell,
}: ControllerContext): Controller {
  const there = objects<KubeClass>(STORAGE_CLASS_KIND)
  return {
    name: STORAGE_CLASS_KIND.plural,
    follow(look) {
      for (const name of Object.keys(FROM_THE_START)) look(name)
      cluster.storageClasses.onChange(look)
      there.onChange(look)
    },
    async reconcile(name) {
      await there.listed
      const wanted = desiredStorageClass(name, cluster.storageClasses.all())
      const seen = there.all().get(name)
      if (seen && !isManagedByKeelson(seen)) {
        if (wanted && seen.provisioner !== DRIVER) {
          tell({
            object: { ...STORAGE_CLASS_KIND, ...seen },
            type: 'Warning',
            reason: 'NameTaken',
            message: `this StorageClass is not managed by Keelson, so Keelson's class "${name}" cannot be published`,
          })
        }

        return undefined
      }

      if (seen && !(wanted && sameData(rulesOf(seen), rulesOf(wanted)))) {
        await api.remove(STORAGE_CLASS_KIND, seen)
      } else if (seen) {
        return undefined
      }

      if (!wanted) return undefined

      // A class that is recreated stays the default.
      const annotations = seen?.metadata.annotations ?? {}
      await api.create(STORAGE_CLASS_KIND, {
        ...wanted,
        metadata: { ...wanted.metadata, annotations },
      })

      return undefined
    },
  }
}

function rulesOf({ parameters, provisioner, reclaimPolicy, volumeBindingMode }: Rules): Rules {
  return { parameters, provisioner, reclaimPolicy, volumeBindingMode }
}
