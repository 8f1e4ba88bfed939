/** Declares which networks, VMs and peers a tenant's router may refer to. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to routers. */
export const tenancy: Tenancy = {
  fields: {
    RouterSpec: { networks: 'own' },
    RouterExit: { network: 'use' },
    FloatingAddress: { virtualMachine: 'own' },
    StaticRoute: { virtualMachine: 'own' },
  },
}
