/** Open vSwitch bridges that agents manage on their nodes. */

import type { Bridge, BridgeSpec } from '@keelson/shared/model'
import type { CreateFields, ReplaceSpecFields } from '../../common/command.ts'
import { defineKind } from '../../kind.ts'
import { decideCreateBridge, decideDeleteBridge, decideUpdateBridge } from './bridge.ts'
import { onNodes } from './on-nodes.ts'
import { bridges } from './resource.ts'

declare module '../../../state/records.ts' {
  interface RecordTypes {
    readonly ovsBridge: Bridge
  }
}

declare module '../../common/command.ts' {
  interface Commands {
    readonly CreateBridge: CreateFields<BridgeSpec>
    readonly UpdateBridge: ReplaceSpecFields<BridgeSpec>
    /** The node may be omitted if only one node has a bridge with that name. */
    readonly DeleteBridge: { readonly name: string; readonly node: string }
  }
}

export const bridge = defineKind({
  resource: bridges,
  onNodes,
  decisions: {
    CreateBridge: decideCreateBridge,
    UpdateBridge: decideUpdateBridge,
    DeleteBridge: decideDeleteBridge,
  },
})
