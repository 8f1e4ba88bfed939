/** Security groups: what may reach machines, and what they may reach. */
import type { SecurityGroupSpec } from '@keelson/shared/model'
import type { OwnedCreation, Replacement } from '../common/command.ts'
import { defineKind } from '../kind.ts'
import { decideCreateGroup, decideDeleteGroup, decideUpdateGroup } from './group.ts'
import { securityGroups } from './resource.ts'
import { tenancy } from './tenancy.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly CreateSecurityGroup: OwnedCreation<SecurityGroupSpec>
    readonly UpdateSecurityGroup: Replacement<SecurityGroupSpec>
    readonly DeleteSecurityGroup: { readonly name: string }
  }
}

/** The room. What hosts are told of them stands with their networks. */
export const securityGroup = defineKind({
  resource: securityGroups,
  tenancy,
  decisions: {
    CreateSecurityGroup: decideCreateGroup,
    UpdateSecurityGroup: decideUpdateGroup,
    DeleteSecurityGroup: decideDeleteGroup,
  },
})
