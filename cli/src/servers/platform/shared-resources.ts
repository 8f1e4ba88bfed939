/** The settings with which pods share a server's CPUs and system disk with its VMs and services. */
import { UNITS } from './layout.ts'

/** The kubelet gives `kubepods.slice` this weight for each CPU, whatever its pods request. */
const POD_WEIGHT_PER_CPU = 39
/** The range of systemd's CPUWeight that is used here, from its default to its maximum. */
const [LEAST_WEIGHT, MOST_WEIGHT] = [100, 10_000]
/** As on a node without Kubernetes, the services must meet their timeouts under full load. */
const SERVICE_FACTOR = 4

/** The kubelet reads it before the operator's own files in this directory. */
export const KUBELET_SETTINGS = '/etc/kubelet.conf.d/00-keelson.conf'
const VM_WEIGHT = `${UNITS}/machine.slice.d/20-keelson-kubernetes.conf`
const SERVICE_WEIGHT = `${UNITS}/system.slice.d/20-keelson-kubernetes.conf`

/** The paths of all these files. */
export const SHARING_FILES: readonly string[] = [KUBELET_SETTINGS, VM_WEIGHT, SERVICE_WEIGHT]

/** The defaults are percentages, so a file pool on a large system disk would evict every pod. */
const DISK_THRESHOLDS = {
  apiVersion: 'kubelet.config.k8s.io/v1beta1',
  kind: 'KubeletConfiguration',
  evictionHard: {
    'memory.available': '100Mi',
    'nodefs.available': '2Gi',
    'imagefs.available': '2Gi',
    'nodefs.inodesFree': '5%',
    'imagefs.inodesFree': '5%',
  },
  // Unused images go by their age, or before any pod when the disk is nearly full.
  imageGCHighThresholdPercent: 100,
  imageMaximumGCAge: '168h',
}

/** The contents by path, for a server with this many CPUs. */
export function sharingSettings(cpus: number): Record<string, string> {
  const weight = (wanted: number): string => `[Slice]\nCPUWeight=${Math.min(wanted, MOST_WEIGHT)}\n`

  // With the same weight, busy pods leave the VMs at least as much as they take.
  const vmWeight = Math.max(LEAST_WEIGHT, POD_WEIGHT_PER_CPU * cpus)

  return {
    [KUBELET_SETTINGS]: `${JSON.stringify(DISK_THRESHOLDS, null, 2)}\n`,
    [VM_WEIGHT]: weight(vmWeight),
    [SERVICE_WEIGHT]: weight(SERVICE_FACTOR * vmWeight),
  }
}
