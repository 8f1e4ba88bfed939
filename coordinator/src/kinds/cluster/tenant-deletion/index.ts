/** Deletes a tenant with its descendants and all they own, as an operation. */
import { defineKind } from '../../kind.ts'
import { decideDeleteTenantTree } from './operation.ts'

export { registerOwnedKinds } from './owned-kinds.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly DeleteTenantTree: {
      readonly name: string
      readonly deleteBackups: boolean
      /** Also deletes the resources that Kubernetes manages. */
      readonly force: boolean
    }
  }
}

/** The module's decisions. */
export const tenantDeletion = defineKind({
  decisions: { DeleteTenantTree: decideDeleteTenantTree },
})
