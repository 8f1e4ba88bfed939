/** Declares which networks, VMs and peers a tenant's router may refer to. */
import { ref, type Tenancy } from '../../common/tenancy.ts'

/** Tenant access to routers. */
export const tenancy: Tenancy = {
  fields: {
    // Naming a peer has no effect until the peer's owner names this router too.
    RouterSpec: { networks: ref('own', 'network'), peers: 'plain' },
    RouterExit: { network: ref('use', 'network') },
    FloatingAddress: { virtualMachine: ref('own', 'virtualMachine'), address: 'plain' },
    RouterStatus: { connectedPeers: ref('see', 'router') },
  },
}
