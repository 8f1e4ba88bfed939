/** Security groups: ingress and egress firewall rules for VMs. */
import type { SecurityGroupSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideRecordClosedVms } from '../firewall/index.ts'
import { decideCreateGroup, decideDeleteGroup, decideUpdateGroup } from './group.ts'
import { securityGroups } from './resource.ts'
import { tenancy } from './tenancy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateSecurityGroup: OwnedCreateFields<SecurityGroupSpec>
    readonly UpdateSecurityGroup: ReplaceSpecFields<SecurityGroupSpec>
    readonly DeleteSecurityGroup: { readonly name: string }
    readonly RecordClosedVms: { readonly vms: readonly string[] }
  }
}

/** The kind. Nodes receive security groups with their networks. */
export const securityGroup = defineKind({
  resource: securityGroups,
  tenancy,
  decisions: {
    CreateSecurityGroup: decideCreateGroup,
    UpdateSecurityGroup: decideUpdateGroup,
    DeleteSecurityGroup: decideDeleteGroup,
    RecordClosedVms: decideRecordClosedVms,
  },
})
