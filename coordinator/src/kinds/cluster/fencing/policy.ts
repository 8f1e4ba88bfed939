/** Decides whether an Offline node may be powered off without an administrator. */
import { isDiskful, type Node, type Volume } from '@keelson/shared/model'
import { countByPhase, createSelection, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline, isShutDown } from '../../common/lookup.ts'
import { replicasNewerThan } from '../../storage/replica/newer-data.ts'
import { connectedPeerOf } from '../../storage/replica/unreachable-node.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { workloadsReleasedBy } from '../node/confirm-off.ts'

/** The time allowed for a boot. Servers with much memory spend minutes in their firmware. */
const BOOT_MINUTES = 10

/** Nodes for which a fencer is or was configured. */
export const nodesWithBmc = createSelection(({ status }: Node) => status.power !== undefined)

const offlineNodes = createSelection(({ status }: Node) => status.phase === 'Offline')

/** Why an Offline node must not be fenced now; undefined if it may be. */
export function whyNotFence(state: StateView, node: Node, now: number): string | undefined {
  const { name } = node.meta
  if (!node.status.power?.automatic) return 'automatic fencing is disabled for it'
  if (isShutDown(state)) return 'the cluster is shut down'
  if (isBooting(node, now)) return `it was powered on less than ${BOOT_MINUTES} minutes ago`

  const tooMany = whyTooManyOffline(state, [name])
  if (tooMany !== undefined) return tooMany

  const peer = connectedPeer(state, name)
  if (peer !== undefined) return `${peer} still replicates with it, so only its agent may be down`

  // This spares drained nodes, which may be in the middle of a firmware update.
  if (!volumesNeededOn(state, name).some((volume) => hasSurvivor(state, volume, name))) {
    return 'it uses no volume that is known to be up to date on another node'
  }

  return undefined
}

/** The volumes that the node uses, and the disks of its VMs that are not attached yet. */
function volumesNeededOn(state: StateView, node: string): readonly Volume[] {
  const { machines, volumes } = workloadsReleasedBy(state, node)
  const disks = machines
    .flatMap((name) => state.virtualMachines.get(name) ?? [])
    .filter(({ spec, status }) => status.node === node && needsPlacement(spec))
    .flatMap(({ status }) => status.disks.map(({ volume }) => volume))

  return [...volumes, ...disks].flatMap((name) => state.volumes.get(name) ?? [])
}

/** Whether too many nodes are offline to power off those in `lost`, which may still be online. */
export function exceedsOfflineLimit(state: StateView, ...lost: readonly string[]): boolean {
  return whyTooManyOffline(state, lost) !== undefined
}

/** The limits prevent mass power-offs, so they do not apply to nodes that are off already. */
function whyTooManyOffline(state: StateView, lost: readonly string[]): string | undefined {
  const targets = lost.flatMap((name) => state.nodes.get(name) ?? [])
  if (targets.every(isKnownOff)) return undefined

  const unplanned = offlineNodes(state.nodes).filter((node) => !isDownForMaintenance(node))
  const failed = [...new Set([...targets, ...unplanned])]
  const possiblyRunningCount = failed.filter((node) => !isKnownOff(node)).length
  const total = state.nodes.size - (countByPhase(state.nodes).get('Pending') ?? 0)
  if (possiblyRunningCount > 1 && possiblyRunningCount * 3 > total) {
    return 'more than a third of all nodes are offline and may be running, which suggests a network failure'
  }

  // A fault that follows its workload must not power off one node after the other.
  if (failed.length > 1 && failed.length * 2 > total) {
    return 'more than half of all nodes have failed, including those that are off'
  }

  return undefined
}

function isKnownOff(node: Node): boolean {
  const { phase, power } = node.status
  if (phase !== 'Offline') return false
  return power?.state === 'Off' || currentOffConfirmation(node) !== undefined
}

/** A cordoned node counts only if it is known to be off. Otherwise it may be partitioned. */
function isDownForMaintenance(node: Node): boolean {
  return !node.spec.schedulable && isKnownOff(node)
}

/** Whether a user has powered the node on recently, and its agent has yet to reconnect. */
export function isBooting({ status }: Node, now: number): boolean {
  const poweredOnAt = status.power?.poweredOnAt
  if (poweredOnAt === undefined || Math.abs(now - poweredOnAt) > BOOT_MINUTES * 60_000) return false

  const ready = status.conditions.find(({ type }) => type === 'Ready')
  return !(ready?.status === 'True' && ready.lastTransitionAt > poweredOnAt)
}

/** Whether the coordinator or a DRBD peer is connected to the node. */
export function isNodeAlive(state: StateView, node: string): boolean {
  return isOnline(state, node) || connectedPeer(state, node) !== undefined
}

/** Whether another online node has all data of the volume. */
export function hasSurvivor(state: StateView, volume: Volume, node: string): boolean {
  return volume.status.replicas.some((replica) => {
    if (replica.node === node || !isDiskful(replica) || replica.phase === 'Deleting') return false

    const isCurrent =
      replica.replication?.disk === 'UpToDate' && stayedOnline(state, replica.node, node)

    return (
      isCurrent && replicasNewerThan(state, volume, replica).every((newer) => newer.node !== node)
    )
  })
}

/** A peer that was down while the node was Offline may have missed unreported writes. */
function stayedOnline({ nodes }: StateView, peer: string, node: string): boolean {
  const { offlineSince = Number.POSITIVE_INFINITY } = nodes.get(node)?.status ?? {}
  const ready = nodes.get(peer)?.status.conditions.find(({ type }) => type === 'Ready')
  return ready?.status === 'True' && ready.lastTransitionAt <= offlineSince
}

function connectedPeer(state: StateView, node: string): string | undefined {
  for (const volume of state.nodeIndex.volumesOn(node)) {
    const peer = connectedPeerOf(state, state.volumes.get(volume)!, node)
    if (peer !== undefined) return peer
  }

  return undefined
}
