/** CSI calls that attach and detach volumes, and validate their capabilities. */
import { ReplicaPhase, type Volume } from '@keelson/shared/api'
import {
  allowsDualAttach,
  findCapabilityProblem,
  parseVolumeCapability,
  requiredName,
} from '@keelson/shared/csi'
import type { ControllerService as Methods } from '@keelson/shared/csi-api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { createKeyedQueue } from '@keelson/shared/runtime'
import type { Cluster } from '../cluster/index.ts'
import { volumeWaitTarget } from './volumes.ts'
import { waitForResource } from './wait.ts'

type Handlers = Pick<
  ServiceHandlers<Methods>,
  'controllerPublishVolume' | 'controllerUnpublishVolume' | 'validateVolumeCapabilities'
>

/** Maximum duration of a live migration, with the VM's volumes attached to two nodes. */
const MOVING_MS = 3_600_000
/** Volumes that are attached at the same time. */
const CONCURRENCY = 64

/** Why a volume must not be attached on a second node; undefined if it may be. */
export type DualAttachGuard = (volume: Volume) => Promise<string | undefined>

/** Whether the node can open the device. A Ready replica is promoted only once proven current. */
export function isUsableOn({ status }: Volume, node: string): boolean {
  const replica = status!.replicas.find((one) => one.node === node)
  if (replica?.phase !== ReplicaPhase.REPLICA_PHASE_READY) return false
  return replica.drbdNodeId === undefined || replica.replication?.role === 'Primary'
}

export function publishHandlers({ api, volumes }: Cluster, guard?: DualAttachGuard): Handlers {
  const queue = createKeyedQueue(CONCURRENCY)

  /** Reads from the coordinator, because the watch cache can miss the latest attachment. */
  async function checkDualAttach(name: string, node: string): Promise<void> {
    const { volume } = await api.volumes.getVolume({ name })
    const attached = volume!.status!.attachments.map((one) => one.node)
    if (attached.length === 0 || attached.includes(node)) return

    const reason = await guard?.(volume!)
    if (!reason) return
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `volume "${name}" is still attached on ${attached[0]}, and ${reason}; waiting for the kubelet there to release it`,
    )
  }

  return {
    async controllerPublishVolume({ nodeId, volumeCapability, volumeId }, context) {
      const name = requiredName('volume_id', volumeId)
      const node = requiredName('node_id', nodeId)
      parseVolumeCapability(volumeCapability)

      const sharedMs = allowsDualAttach(volumeCapability!) ? BigInt(MOVING_MS) : 0n
      const { volume } = await queue.run(name, async () => {
        if (sharedMs > 0n) await checkDualAttach(name, node)
        return api.volumes.attachVolume({ volume: name, node, sharedMs })
      })

      const isUsable = (item: Volume | undefined) => item === undefined || isUsableOn(item, node)
      const revision = volume?.meta?.resourceVersion
      const settling = { ...volumeWaitTarget(name), revision, isSettled: isUsable }
      if (await waitForResource(volumes, settling, context)) return { publishContext: {} }
      throw new KeelsonError('NOT_FOUND', `volume "${name}" was deleted meanwhile`)
    },

    async controllerUnpublishVolume({ nodeId, volumeId }) {
      const volume = requiredName('volume_id', volumeId)
      await ifFound(api.volumes.detachVolume({ volume, node: nodeId }))
      return {}
    },

    async validateVolumeCapabilities({ volumeCapabilities, volumeId, ...given }) {
      const name = requiredName('volume_id', volumeId)
      if (volumeCapabilities.length === 0) parseVolumeCapability(undefined)

      await api.volumes.getVolume({ name })

      const { parameters, volumeContext } = given
      const problem = volumeCapabilities.map(findCapabilityProblem).find((one) => one !== undefined)
      if (problem !== undefined) return { confirmed: undefined, message: problem }
      return { confirmed: { parameters, volumeCapabilities, volumeContext }, message: '' }
    },
  }
}
