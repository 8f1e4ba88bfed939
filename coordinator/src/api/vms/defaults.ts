/** The VirtualMachineService methods that get and set the defaults of new VMs. */

import type { VirtualMachineServiceService } from '@keelson/shared/api'
import { vmDefaultsCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { parseSetting, requireTenant, SETTINGS, vmDefaultsOf } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import { resolveCaller } from '../names/index.ts'
import type { CurrentTerm } from '../term.ts'

export function vmDefaultsHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof VirtualMachineServiceService> {
  return {
    async getVmDefaults({ tenant }, context) {
      requireReadAccess(context)
      const { pipeline, whole = pipeline.state } = current(context)
      if (tenant) requireTenant(pipeline.state, tenant)

      const owner = tenant || resolveCaller(whole, context).tenant
      const response = {
        cpuModel: SETTINGS.vmCpuModel.read(whole),
        defaults: vmDefaultsCodec.write(vmDefaultsOf(whole, owner)),
        subnetDefaults: SETTINGS.subnetDefaults.read(whole),
      }

      await pipeline.settled()
      return response
    },

    async setVmDefaults({ cpuModel, dryRun }, context) {
      const { submit } = authorizeMutation(current, context)
      const values = { [SETTINGS.vmCpuModel.name]: parseSetting(SETTINGS.vmCpuModel, cpuModel) }
      await submit('UpdateSettings', { dryRun, values })
      return { cpuModel }
    },
  }
}
