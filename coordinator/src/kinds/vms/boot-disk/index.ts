/** Reinstall and rescue mode, which both boot an existing VM from a new volume with an image. */
import { defineKind } from '../../kind.ts'
import type { CloudInitRequest } from './cloud-init.ts'
import { decideReinstall, decideRescue, decideUnrescue } from './requests.ts'

interface RestartRequest {
  readonly name: string
  readonly graceSeconds?: number | undefined
}

interface ImageRequest extends RestartRequest, CloudInitRequest {
  readonly image: string
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly ReinstallVirtualMachine: ImageRequest & {
      readonly keepVolume: boolean
      readonly requestId: string
    }
    readonly RescueVirtualMachine: ImageRequest
    readonly UnrescueVirtualMachine: RestartRequest
  }
}

/** Tenant access to these commands is declared in `vm/tenancy.ts`. */
export const bootDisk = defineKind({
  decisions: {
    ReinstallVirtualMachine: decideReinstall,
    RescueVirtualMachine: decideRescue,
    UnrescueVirtualMachine: decideUnrescue,
  },
})
