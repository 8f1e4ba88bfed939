/** Routers between networks, each with at most one NAT gateway node. */

import type { RouterSpec } from '@keelson/shared/model'
import type { OwnedCreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideMoveExits } from './gateway.ts'
import { onNodes } from './on-nodes.ts'
import { routers } from './resource.ts'
import { decideCreateRouter, decideDeleteRouter, decideUpdateRouter } from './router.ts'
import { tenancy } from './tenancy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateRouter: OwnedCreateFields<RouterSpec>
    readonly UpdateRouter: ReplaceSpecFields<RouterSpec>
    readonly DeleteRouter: { readonly name: string }
    /** Moves NAT gateways off nodes that are offline or whose uplink has failed. */
    readonly MoveRouterExits: { readonly routers: readonly string[] }
  }
}

export const router = defineKind({
  resource: routers,
  tenancy,
  onNodes,
  decisions: {
    CreateRouter: decideCreateRouter,
    UpdateRouter: decideUpdateRouter,
    DeleteRouter: decideDeleteRouter,
    MoveRouterExits: decideMoveExits,
  },
})
