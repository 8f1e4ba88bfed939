/** Encryption in transit: a WireGuard mesh for DRBD and overlay traffic. */
import { defineKind } from '../../kind.ts'
import { onNodes } from './on-nodes.ts'
import { decideAdvanceTransitEncryption } from './rollout.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly AdvanceTransitEncryption: object
  }
}

export const transitEncryption = defineKind({
  onNodes,
  decisions: {
    AdvanceTransitEncryption: decideAdvanceTransitEncryption,
  },
})
