/** Power fencing: when a node may be fenced, and the stored state of its BMC. */
import type { NodePower, NodePowerAction } from '@keelson/shared/model'
import { defineKind } from '../../kind.ts'
import { decideBeginPowerChange, decideRecordNodePower } from './record.ts'

export { failoverVerdict } from './failover.ts'
export { systemIdentity } from './identity.ts'
export { exceedsOfflineLimit, isBooting, isNodeAlive, nodesWithBmc, whyNotFence } from './policy.ts'

declare module '../../common/command.ts' {
  interface Commands {
    /** Changes the given fields of `status.power`, or removes it for `undefined`. */
    readonly RecordNodePower: {
      readonly node: string
      readonly power: Partial<NodePower> | undefined
    }
    /**
     * Must be durable before the BMC gets a power command, so that only the leader can send one.
     */
    readonly BeginPowerChange: {
      readonly node: string
      readonly action: NodePowerAction | 'Fence'
      readonly force: boolean
    }
  }
}

/** The fencing commands. They store their state in the node record. */
export const fencing = defineKind({
  decisions: {
    RecordNodePower: decideRecordNodePower,
    BeginPowerChange: decideBeginPowerChange,
  },
})
