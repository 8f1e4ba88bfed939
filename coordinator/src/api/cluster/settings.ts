/** The gRPC handlers of SettingService, which reads and changes cluster settings. */
import type { SettingServiceService } from '@keelson/shared/api'
import { settingCodec, tenantEgressCodec } from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { currentSettings, parseSettings, presentSettings, tenantEgress } from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { authorizeMutation } from '../mutation.ts'
import type { CurrentTerm } from '../term.ts'

export function settingHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof SettingServiceService> {
  return {
    async getSettings(_request, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const values = currentSettings(pipeline.state)
      const egress = tenantEgress(pipeline.state)
      await pipeline.settled()
      return {
        settings: presentSettings(values).map(settingCodec.write),
        tenantEgress: egress && tenantEgressCodec.write(egress),
      }
    },

    async checkSettings(request, context) {
      requireReadAccess(context)
      return { settings: presentSettings(parseSettings(request.values)).map(settingCodec.write) }
    },

    async updateSettings(request, context) {
      const { submit } = authorizeMutation(current, context)
      const values = parseSettings(request.values)
      await submit('UpdateSettings', { values, dryRun: request.dryRun })
      return { settings: presentSettings(values).map(settingCodec.write) }
    },
  }
}
