/** Resolves the parameters of a Kubernetes StorageClass to the storage that its volumes get. */
import type { StorageClassSpec } from '@keelson/shared/api'
import type { Cluster } from './cluster.ts'

/** A class of Keelson, empty for none, and a replica count, 0 for that of the class. */
interface Choice {
  readonly storageClass: string
  readonly replicas: number
}

/** How the volumes of a StorageClass are stored. */
export interface ClassStorage extends Choice {
  /** Undefined without a class. */
  readonly rules: StorageClassSpec | undefined
}

/** Parameters that name neither a class nor a count get the cluster's default. Raises NOT_FOUND. */
export async function resolveClassStorage(
  { api }: Pick<Cluster, 'api'>,
  requested: Choice,
): Promise<ClassStorage> {
  const isChosen = requested.storageClass !== '' || requested.replicas > 0
  const defaults = isChosen ? undefined : (await api.virtualMachines.getVmDefaults({})).defaults
  const { replicas = 0, storageClass } = defaults ?? requested

  const found = storageClass && (await api.storageClasses.getStorageClass({ name: storageClass }))
  const rules = found ? found.storageClass?.spec : undefined
  return { storageClass, rules, replicas: replicas || rules?.replicas || 1 }
}
