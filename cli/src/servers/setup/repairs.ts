/** Lists the repairs for nodes that an earlier release has set up. */
import { drbdShutdownOrder, type NodeRepair } from '../host/index.ts'
import { natUnitRepair } from './host-nat.ts'
import { ovsStartDelay } from './ovs-start.ts'

/** `node upgrade` and `cluster upgrade` check these on each node, even if its agent is current. */
export const NODE_REPAIRS: readonly NodeRepair[] = [drbdShutdownOrder, natUnitRepair, ovsStartDelay]
