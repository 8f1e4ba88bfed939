/** The VirtualMachineService methods that get and set whether libvirt or KubeVirt runs VMs. */
import type { VirtualMachineServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { findVm, parseSetting, SETTINGS } from '../../kinds/index.ts'
import { engineOf, vmEngineStatus } from '../../state/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

export function vmEngineHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async getVmEngine({ virtualMachine: name }, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const { state } = pipeline
      const status = vmEngineStatus(state)
      const engine = name === '' ? status.engine : engineOf(state, findVm(state, name))
      await pipeline.settled()
      return { status: { ...status, engine } }
    },

    async setVmEngine({ dryRun, setting }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const values = { [SETTINGS.vmEngine.name]: parseSetting(SETTINGS.vmEngine, setting) }
      const { record } = await submit('UpdateSettings', { dryRun, values })
      return { status: vmEngineStatus(term.pipeline.state, record('cluster', 'info')) }
    },

    async reportKubeVirt(request, context) {
      await authorizeMutation(current, context).submit('ReportKubeVirt', request)
      return {}
    },
  }
}
