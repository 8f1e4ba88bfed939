/**
 * Fills in the StorageProfile that CDI creates for each of Keelson's classes. CDI has no defaults
 * for this driver, and without them creates no claim for a DataVolume that omits its access mode.
 */
import { DRIVER } from '@keelson/shared/csi'
import { ifFound } from '@keelson/shared/errors'
import { digestOf, type KubeObject, type ObjectKind } from '../../api-server/index.ts'
import { resolveClassStorage } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { type KubeClass, STORAGE_CLASS_KIND } from './classes.ts'

const PROFILES: ObjectKind = {
  apiVersion: 'cdi.kubevirt.io/v1beta1',
  kind: 'StorageProfile',
  plural: 'storageprofiles',
}

interface Profile extends KubeObject {
  readonly spec?: { readonly claimPropertySets?: readonly object[] }
}

/** CDI uses the first set that fits a DataVolume. */
const UNREPLICATED = [
  { accessModes: ['ReadWriteOnce'], volumeMode: 'Block' },
  { accessModes: ['ReadWriteOnce'], volumeMode: 'Filesystem' },
]

/** KubeVirt migrates a VM only if its disks are ReadWriteMany. */
const REPLICATED = [{ accessModes: ['ReadWriteMany'], volumeMode: 'Block' }, ...UNREPLICATED]
/** Any other value was written by an administrator, and stays. */
const REPLACEABLE = [[], UNREPLICATED, REPLICATED].map((sets) => digestOf(sets))
/** CDI can be installed at any time. */
const POLL_MS = 30_000

/** Creates the controller; its keys are names of StorageClasses. */
export function createStorageProfileController({
  api,
  cluster,
  objects,
}: ControllerContext): Controller {
  const classes = objects<KubeClass>(STORAGE_CLASS_KIND)
  return {
    name: PROFILES.plural,
    follow: (look) => classes.onChange(look),
    async reconcile(name) {
      const { parameters = {}, provisioner } = classes.all().get(name) ?? {}
      if (provisioner !== DRIVER) return undefined

      const profile = await api.get<Profile>(PROFILES, name)
      if (!profile) return POLL_MS

      const requested = {
        storageClass: parameters.class ?? '',
        replicas: Number(parameters.replicas) || 0,
      }

      const { replicas = 1 } = (await ifFound(resolveClassStorage(cluster, requested))) ?? {}
      const claimPropertySets = replicas > 1 ? REPLICATED : UNREPLICATED
      const current = digestOf(profile.spec?.claimPropertySets ?? [])
      if (current !== digestOf(claimPropertySets) && REPLACEABLE.includes(current)) {
        await api.patch(PROFILES, name, { spec: { claimPropertySets } })
      }

      return POLL_MS
    },
  }
}
