/** Well-known node capabilities and labels. */

/** The capability that a node needs for replicated volumes. */
export const REPLICATION_CAPABILITY = 'drbd'

/** The capability of a node that can keep an archive of the commit log. */
export const ARCHIVE_CAPABILITY = 'archive'

/** Label of nodes whose pods the Kubernetes layer evicts during a drain. */
export const EVICTS_LABEL = 'csi.keelson.io/evicts'

/** Label of the nodes on which `platform install` runs Kubernetes: "control-plane" or "worker". */
export const PLATFORM_ROLE_LABEL = 'platform.keelson.io/role'
/** The LoadBalancer Service of the API servers from `platform install`. */
export const PLATFORM_API_SERVICE = { namespace: 'kube-system', name: 'keelson-api' } as const

/** The Kubernetes layer sets this label to such a node's boot ID while Kubernetes works there. */
export const PLATFORM_READY_LABEL = 'csi.keelson.io/ready-boot'

/** Whether Kubernetes works on a node. A report from before its last reboot does not count. */
export function isPlatformReady(labels: Readonly<Record<string, string>>, bootId: string): boolean {
  return labels[PLATFORM_READY_LABEL] === bootId
}

/** Node label of the failure domain used where a class names none. */
export const RACK_LABEL = 'topology.kubernetes.io/rack'

/** A node has this condition, set to False, while its system disk has a problem. */
export const SYSTEM_DISK_CONDITION = 'SystemDiskOk'
/** Reason of `SYSTEM_DISK_CONDITION`: the agent cannot store changes, or is about to fail to. */
export const SYSTEM_DISK_FULL = 'SystemDiskFull'
/** Reason of `SYSTEM_DISK_CONDITION`: little space is left. */
export const SYSTEM_DISK_LOW = 'SystemDiskLow'

/** Whether a node's `status.os` names Talos Linux. */
export function isTalos(os: string | undefined): boolean {
  return os?.startsWith('Talos (') ?? false
}
