/** Maps VM names and namespaces between Keelson and Kubernetes, and identifies the pods of VMs. */
import { kubernetesRecordName } from '@keelson/shared/kubernetes-names'
import { namespaceOf, ROOT_NAMESPACE, tenantOf } from './tenant-tree.ts'

/** Namespace of the VMs of a tenant; those of the operator are in that of the root. */
export function vmNamespace(tenant: string | undefined): string {
  return tenant ? namespaceOf(tenant) : ROOT_NAMESPACE
}

/**
 * Name in Keelson of what is made for an object. It is the same for one that was lost and made
 * again, and no other object has it: a hash of kind, namespace and name is at its end.
 */
export function recordName(kind: string, namespace: string, name: string): string {
  return kubernetesRecordName({ kind, name, namespace }, tenantOf(namespace))
}

/** Label of KubeVirt's objects with the name of the VM in Keelson. */
export const VM_NAME_LABEL = 'keelson.io/machine'
/** The label that KubeVirt sets on a VM's pod, with the name of its VirtualMachine. */
const OF_THEIRS = 'vm.kubevirt.io/name'

/** Name in Keelson of the VM in a pod; undefined if it is no VM's. */
export function vmOfPod({
  labels = {},
  namespace = '',
}: {
  readonly labels?: Readonly<Record<string, string>>
  readonly namespace?: string
}): string | undefined {
  const { [VM_NAME_LABEL]: ours, [OF_THEIRS]: theirs } = labels
  return ours ?? (theirs && recordName('VirtualMachine', namespace, theirs))
}
