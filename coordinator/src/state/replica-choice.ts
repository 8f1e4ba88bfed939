/** Tells a volume whose owner wants a single replica from one that only happens to have one. */
import type { Volume, VolumeSpec } from '@keelson/shared/model'

/** The owner sets this label to confirm that one replica is enough. */
export const SINGLE_REPLICA_LABEL = 'keelson.io/single-replica'

/** What a volume's record and its backups remember of the request that created it. */
export interface ReplicaChoice {
  /** Set on a volume without a class, unless it has one replica for lack of a better default. */
  readonly hasChosenReplicas?: true
}

/** A volume as it is stored. */
export type VolumeRecord = Volume & ReplicaChoice

/** The choice in a request, whose replica count is 0 if nothing has decided it. */
export function replicaChoiceOf({ replicas, storageClass }: VolumeSpec): ReplicaChoice {
  return replicas > 0 && storageClass === '' ? { hasChosenReplicas: true } : {}
}

/** Whether a spec names a class, a replica count or nodes, so that no default applies. */
export function choosesStorage({ nodes, replicas, rules, storageClass }: VolumeSpec): boolean {
  return storageClass !== '' || replicas > 0 || nodes.length > 0 || Boolean(rules?.nodes.length)
}

/** Whether a volume has one replica that nobody asked for, as all had by default up to 0.5.0. */
export function hasUnchosenSingleReplica(
  { hasChosenReplicas, spec }: ReplicaChoice & { readonly spec: VolumeSpec },
  labels: Volume['meta']['labels'],
): boolean {
  if (spec.replicas !== 1 || hasChosenReplicas || SINGLE_REPLICA_LABEL in labels) return false
  return !choosesStorage({ ...spec, replicas: 0 })
}
