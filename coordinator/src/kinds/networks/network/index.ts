/**
 * Tenant networks: each is a separate layer 2 segment, present on every node that has one of its
 * VMs.
 */

import type { NetworkSpec } from '@keelson/shared/model'
import type { OwnedCreateFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideAddIpv6Addresses } from './added-addresses.ts'
import { decideCreateNetwork, decideDeleteNetwork, decideUpdateNetwork } from './network.ts'
import { onNodes } from './on-nodes.ts'
import { networks } from './resource.ts'
import { decideAssignSpeakerAddresses } from './speaker-addresses.ts'
import { tenancy } from './tenancy.ts'

export { admitNetworkSpec } from './admit.ts'
export { networks } from './resource.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateNetwork: OwnedCreateFields<NetworkSpec>
    readonly UpdateNetwork: {
      readonly name: string
      /** The whole new spec; absent leaves it. */
      readonly spec?: NetworkSpec
      readonly setLabels: Labels
      readonly removeLabels: readonly string[]
      /** 0 does not check. */
      readonly expectedResourceVersion: number
    }
    readonly DeleteNetwork: { readonly name: string }
    readonly AddIpv6Addresses: { readonly vms: readonly string[] }
    readonly AssignSpeakerAddresses: { readonly networks: readonly string[] }
  }
}

export const network = defineKind({
  resource: networks,
  tenancy,
  onNodes,
  decisions: {
    CreateNetwork: decideCreateNetwork,
    UpdateNetwork: decideUpdateNetwork,
    DeleteNetwork: decideDeleteNetwork,
    AddIpv6Addresses: decideAddIpv6Addresses,
    AssignSpeakerAddresses: decideAssignSpeakerAddresses,
  },
})
