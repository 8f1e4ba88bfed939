/** Declares which networks, VMs and peers a tenant's router may refer to. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to routers. */
export const tenancy: Tenancy = {
  fields: {
    // Naming a peer has no effect until the peer's owner names this router too.
    RouterSpec: { networks: 'own', peers: 'plain' },
    RouterExit: { network: 'use' },
    FloatingAddress: { virtualMachine: 'own', address: 'plain' },
    StaticRoute: { virtualMachine: 'own', destination: 'plain' },
  },
}
