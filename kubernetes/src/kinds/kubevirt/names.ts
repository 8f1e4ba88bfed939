/** Maps Keelson VMs to their KubeVirt objects. */
import type { KubernetesObject, VirtualMachine } from '@keelson/shared/api'
import { vmNamespace } from '../../cluster/index.ts'
import { VIRTUAL_MACHINES } from './objects.ts'

/** What stands before the names of objects that are made for a VMInstance, as in Cozystack. */
export const INSTANCE_PREFIX = 'vm-instance-'

/** Key of the VirtualMachine of KubeVirt that runs a VM: "namespace/name". */
export function kubeVirtVmKey({ meta }: VirtualMachine): string {
  const { kubernetes, name, tenant } = meta!
  if (!kubernetes) return `${vmNamespace(tenant)}/${name}`

  const prefix = isAdoptedVm(kubernetes) ? '' : INSTANCE_PREFIX
  return `${kubernetes.namespace}/${prefix}${kubernetes.name}`
}

/** Whether a VM is run by a KubeVirt object that Keelson did not create. */
export function isAdoptedVm(object: KubernetesObject | undefined): boolean {
  return object?.kind === VIRTUAL_MACHINES.kind
}

/**
 * The label of the nodes that a VM is assigned to. Its affinity admits them, so the assignment can
 * change when the affinity cannot: in a pending pod, and while KubeVirt requires a restart.
 */
export function assignmentLabel(vm: string): string {
  return `vm.keelson.io/${vm}`
}
