/** The methods of VirtualMachineService for the defaults of new VMs. */
import type { VirtualMachineServiceService } from '@keelson/shared/api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { reader } from '../access.ts'
import { changing } from '../changing.ts'
import type { CurrentTerm } from '../term.ts'

/** The handlers. */
export function vmDefaultsHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async getVmDefaults(_request, context) {
      reader(context)
      const { pipeline } = current(context)
      const cpuModel = pipeline.state.cluster.get('info')?.defaultCpuModel ?? 'host-model'
      await pipeline.settled()
      return { cpuModel }
    },

    async setVmDefaults(request, context) {
      await changing(current, context).submit('SetVmDefaults', request)
      return { cpuModel: request.cpuModel }
    },
  }
}
