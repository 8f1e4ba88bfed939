/** Tells all nodes to drop the replication and overlay traffic of revoked nodes. */
import { defineKind } from '../../kind.ts'
import { decideCutOffRevokedNodes } from './cut-off.ts'
import { onNodes } from './on-nodes.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly CutOffRevokedNodes: object
  }
}

export const revokedPeers = defineKind({
  onNodes,
  decisions: { CutOffRevokedNodes: decideCutOffRevokedNodes },
})
