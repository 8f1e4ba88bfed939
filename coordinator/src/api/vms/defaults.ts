/** The VirtualMachineService methods that get and set the default CPU model of new VMs. */
import type { VirtualMachineServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { parseSetting, SETTINGS } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

/** The handlers. */
export function vmDefaultsHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async getVmDefaults(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const cpuModel = SETTINGS.vmCpuModel.read(pipeline.state)
      await pipeline.settled()
      return { cpuModel }
    },

    async setVmDefaults({ cpuModel, dryRun }, context) {
      const { submit } = authorizeMutation(current, context)
      const values = { [SETTINGS.vmCpuModel.name]: parseSetting(SETTINGS.vmCpuModel, cpuModel) }
      await submit('UpdateSettings', { dryRun, values })
      return { cpuModel }
    },
  }
}
