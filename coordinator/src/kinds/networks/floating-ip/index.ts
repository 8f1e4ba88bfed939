/** Floating IPs: external addresses that their owner keeps with or without a VM. */
import type { FloatingIpSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import {
  decideCreateFloatingIp,
  decideDeleteFloatingIp,
  decideUpdateFloatingIp,
} from './floating-ip.ts'
import { floatingIps } from './resource.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateFloatingIp: OwnedCreateFields<FloatingIpSpec>
    readonly UpdateFloatingIp: ReplaceSpecFields<FloatingIpSpec>
    readonly DeleteFloatingIp: { readonly name: string }
  }
}

/** The kind. Nodes receive a floating IP as part of the router of its VM. */
export const floatingIp = defineKind({
  resource: floatingIps,
  tenancy: {
    fields: {
      FloatingIpSpec: { network: 'use', virtualMachine: 'own', internalNetwork: 'use' },
    },
  },
  decisions: {
    CreateFloatingIp: decideCreateFloatingIp,
    UpdateFloatingIp: decideUpdateFloatingIp,
    DeleteFloatingIp: decideDeleteFloatingIp,
  },
})
