/** Declares which routers and networks a tenant's load balancer may refer to. */
import type { Tenancy } from '../../common/tenancy.ts'

/** Tenant access to load balancers. A selector matches only VMs of the same owner. */
export const tenancy: Tenancy = {
  fields: {
    LoadBalancerSpec: { router: 'own', network: 'own' },
  },
}
