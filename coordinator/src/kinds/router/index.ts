/** Routers between networks, and out of the cluster by one host each. */

import type { RouterSpec } from '@keelson/shared/model'
import type { OwnedCreation, Replacement } from '../common/command.ts'
import { defineKind } from '../kind.ts'
import { decideMoveExits } from './exit.ts'
import { onNodes } from './on-nodes.ts'
import { routers } from './resource.ts'
import { decideCreateRouter, decideDeleteRouter, decideUpdateRouter } from './router.ts'
import { tenancy } from './tenancy.ts'

declare module '../common/command.ts' {
  interface Commands {
    readonly CreateRouter: OwnedCreation<RouterSpec>
    readonly UpdateRouter: Replacement<RouterSpec>
    readonly DeleteRouter: { readonly name: string }
    /** Ways out of hosts that are not there go to others. */
    readonly MoveRouterExits: { readonly routers: readonly string[] }
  }
}

/** The room. */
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
