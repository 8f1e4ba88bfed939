/**
 * Tells the coordinator whether KubeVirt is installed, and checks whether the coordinator has
 * chosen it to run a VM.
 */
import type { VirtualMachine } from '@keelson/shared/api'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { CRD_KIND } from '../published/index.ts'
import { VIRTUAL_MACHINES } from './objects.ts'
import { ENGINE } from './report.ts'

const REPORT_INTERVAL_MS = 10_000

/** Creates the controller that tells the coordinator whether KubeVirt is installed. */
export function reportKubeVirt({ api, cluster }: ControllerContext): Controller {
  return {
    name: 'kubevirt',
    follow: (look) => look(`${VIRTUAL_MACHINES.plural}.kubevirt.io`),
    async reconcile(definition) {
      const installed = (await api.get(CRD_KIND, definition)) !== undefined
      await cluster.api.virtualMachines.reportKubeVirt({ installed })
      return REPORT_INTERVAL_MS
    },
  }
}

/** Whether KubeVirt is to run a VM. */
export async function isForKubeVirt(
  { cluster }: ControllerContext,
  { meta, status }: VirtualMachine,
): Promise<boolean> {
  if (status?.engine) return status.engine.name === ENGINE
  if (meta!.kubernetes) return true

  const answer = await cluster.api.virtualMachines.getVmEngine({ virtualMachine: meta!.name })
  return answer.status?.engine === ENGINE
}
