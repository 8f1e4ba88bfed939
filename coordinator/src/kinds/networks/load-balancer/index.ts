/** Load balancers: one virtual IP for several backend VMs. */
import type { LoadBalancerSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateBalancer, decideDeleteBalancer, decideUpdateBalancer } from './balancer.ts'
import { loadBalancers } from './resource.ts'
import { tenancy } from './tenancy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateLoadBalancer: OwnedCreateFields<LoadBalancerSpec>
    readonly UpdateLoadBalancer: ReplaceSpecFields<LoadBalancerSpec>
    readonly DeleteLoadBalancer: { readonly name: string }
  }
}

/** The kind. Nodes receive load balancers as part of their routers. */
export const loadBalancer = defineKind({
  resource: loadBalancers,
  tenancy,
  decisions: {
    CreateLoadBalancer: decideCreateBalancer,
    UpdateLoadBalancer: decideUpdateBalancer,
    DeleteLoadBalancer: decideDeleteBalancer,
  },
})
