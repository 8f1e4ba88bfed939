/** Assembles the CSI Controller service. */
import {
  type ControllerService as Methods,
  ControllerServiceCapability_RPC_Type as Rpc,
} from '@keelson/shared/csi-api'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { Cluster } from '../cluster/index.ts'
import { capacityHandlers } from './capacity.ts'
import { type DualAttachGuard, publishHandlers } from './publish.ts'
import { snapshotHandlers } from './snapshots.ts'
import { volumeHandlers } from './volumes.ts'

const CAPABILITIES = [
  Rpc.CREATE_DELETE_VOLUME,
  Rpc.PUBLISH_UNPUBLISH_VOLUME,
  Rpc.LIST_VOLUMES,
  Rpc.GET_CAPACITY,
  Rpc.CREATE_DELETE_SNAPSHOT,
  Rpc.LIST_SNAPSHOTS,
  Rpc.CLONE_VOLUME,
  Rpc.EXPAND_VOLUME,
  Rpc.LIST_VOLUMES_PUBLISHED_NODES,
]

/** Creates the handlers. `labelsNodes`: the layer's controllers run too. */
export function createControllerService(
  cluster: Cluster,
  labelsNodes: boolean,
  guard?: DualAttachGuard,
): ServiceHandlers<Methods> {
  return {
    ...volumeHandlers(cluster, labelsNodes),
    ...publishHandlers(cluster, guard),
    ...snapshotHandlers(cluster),
    ...capacityHandlers(cluster),
    controllerGetCapabilities: async () => ({
      capabilities: CAPABILITIES.map((type) => ({ type: { $case: 'rpc', value: { type } } })),
    }),
  }
}
