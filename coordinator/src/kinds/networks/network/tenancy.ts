/**
 * Declares which networks are shared with a tenant, and which objects its network requests may
 * name.
 */
import type { Tenancy } from '../../common/tenancy.ts'
import { mayUseNetwork, type NetworkRecord } from './records.ts'

/** Tenant access to networks. */
export const tenancy: Tenancy = {
  isSharedWith: (tenant, network: NetworkRecord) => mayUseNetwork(tenant, network),
  methods: { ListNetworkPorts: 'read' },
  fields: {
    ListNetworkPortsRequest: { network: 'own' },
    TracePacketsRequest: { from: 'see', to: 'see' },
    VirtualMachineDemand: { networks: 'use' },
    NetworkReservation: { network: 'use' },
    NetworkSpec: { ipv6From: 'use' },
  },
}
