/** Well-known node capabilities and labels. */

/** The capability that a node needs for replicated volumes. */
export const REPLICATION_CAPABILITY = 'drbd'

/** Label of nodes whose pods the Kubernetes layer evicts during a drain. */
export const EVICTS_LABEL = 'csi.keelson.io/evicts'

/** Node label of the failure domain used where a class names none. */
export const RACK_LABEL = 'topology.kubernetes.io/rack'

/** Whether a node's `status.os` names Talos Linux. */
export function isTalos(os: string | undefined): boolean {
  return os?.startsWith('Talos (') ?? false
}
