/** Records `virtctl start` and `virtctl stop` in the object that defines the VM. */
import type { VirtualMachine } from '@keelson/shared/api'
import type { KubeObject } from '../../api-server/index.ts'
import { appKind } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { type PowerRequest, toRunPolicy } from './strategy.ts'

const VM_INSTANCES = appKind('VMInstance', 'vminstances')
const SIMPLE_VMS = appKind('VirtualMachine', 'virtualmachines')

type VmInstance = KubeObject & { readonly spec: Parameters<typeof toRunPolicy>[0] }

/** Changes the VM's VMInstance, the owner of that, or else the coordinator's record. */
export async function forwardPowerRequest(
  { api, cluster }: Pick<ControllerContext, 'api' | 'cluster'>,
  { meta }: VirtualMachine,
  runStrategy: PowerRequest,
): Promise<void> {
  const { kubernetes, name, resourceVersion } = meta!
  if (!kubernetes) {
    await cluster.api.virtualMachines.updateVirtualMachine({
      name,
      runPolicy: toRunPolicy({ runStrategy }),
      expectedResourceVersion: resourceVersion,
    })

    return
  }

  const key = `${kubernetes.namespace}/${kubernetes.name}`
  const instance = await api.get<VmInstance>(VM_INSTANCES, key)
  if (!instance) return

  const isOwned = instance.metadata.ownerReferences?.some(
    ({ apiVersion, kind }) => apiVersion === SIMPLE_VMS.apiVersion && kind === SIMPLE_VMS.kind,
  )

  // A new runStrategy would override later changes to a manifest that uses `running`.
  const usesRunning = instance.spec.running !== undefined && !instance.spec.runStrategy
  const change = usesRunning ? { running: runStrategy === 'Always' } : { runStrategy }
  await api.patch(isOwned ? SIMPLE_VMS : VM_INSTANCES, key, { spec: change })
}
