/** Decides whether an Offline node may be powered off without an administrator. */

import type { Node, Volume } from '@keelson/shared/model'
import { countByPhase, createSelection, type StateView } from '../../../state/index.ts'
import { currentOffConfirmation, isOnline, isShutDown } from '../../common/lookup.ts'
import { connectedPeerOf } from '../../storage/replica/unreachable-node.ts'
import { needsPlacement } from '../../vms/vm/phase.ts'
import { workloadsReleasedBy } from '../node/confirm-off.ts'
import { whyNoSurvivor } from './survivor.ts'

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

  // Fencing only helps if a volume can then fail over to another node. This check also keeps the
  // power on for drained nodes, which may be offline for a firmware update.
  if (volumesNeededOn(state, name).every((volume) => whyNoSurvivor(state, volume, [name]))) {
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

/**
 * Guards against mass power-offs. Returns why the nodes in `lost` must not be fenced, given how
 * many other nodes are offline, or undefined if they may be.
 */
function whyTooManyOffline(state: StateView, lost: readonly string[]): string | undefined {
  const targets = lost.flatMap((name) => state.nodes.get(name) ?? [])

  // Fencing nodes that are already off cuts no power, so the limits do not apply.
  if (targets.every(isKnownOff)) return undefined

  // Nodes that are off for maintenance have not failed, and Pending nodes have never connected.
  const unexpectedlyOffline = offlineNodes(state.nodes).filter(
    (node) => !isDownForMaintenance(node),
  )

  const failed = [...new Set([...targets, ...unexpectedlyOffline])]

  // Apply two limits, neither of which ever blocks the fencing of a single failed node.
  const possiblyRunningCount = failed.filter((node) => !isKnownOff(node)).length
  const nodeCount = state.nodes.size - (countByPhase(state.nodes).get('Pending') ?? 0)
  if (possiblyRunningCount > 1 && possiblyRunningCount * 3 > nodeCount) {
    return 'more than a third of all nodes are offline and may be running, which suggests a network failure'
  }

  // A workload that crashes its node would fail over and crash the next node too. Counting the
  // nodes that are already off stops this from powering off the whole cluster, node by node.
  if (failed.length > 1 && failed.length * 2 > nodeCount) {
    return 'more than half of all nodes have failed, including those that are off'
  }

  return undefined
}

function isKnownOff(node: Node): boolean {
  const { phase, power } = node.status
  if (phase !== 'Offline') return false
  return power?.state === 'Off' || currentOffConfirmation(node) !== undefined
}

/**
 * Whether the node is cordoned and known to be off. Being cordoned and offline is not enough,
 * because such a node may be partitioned and still running.
 */
function isDownForMaintenance(node: Node): boolean {
  return !node.spec.schedulable && isKnownOff(node)
}

/** Whether a user has powered the node on recently, and its agent has yet to reconnect. */
export function isBooting({ status }: Node, now: number): boolean {
  const poweredOnAt = status.power?.poweredOnAt
  if (poweredOnAt === undefined || Math.abs(now - poweredOnAt) > BOOT_MINUTES * 60_000) return false

  // The boot is over once the node has become Ready after it was powered on.
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  return !(ready?.status === 'True' && ready.lastTransitionAt > poweredOnAt)
}

/** Whether the coordinator or a DRBD peer is connected to the node. */
export function isNodeAlive(state: StateView, node: string): boolean {
  return isOnline(state, node) || connectedPeer(state, node) !== undefined
}

/**
 * A node that still has a DRBD connection to `node`, for any volume; undefined if there is none.
 */
function connectedPeer(state: StateView, node: string): string | undefined {
  for (const volume of state.nodeIndex.volumesOn(node)) {
    const peer = connectedPeerOf(state, state.volumes.get(volume)!, node)
    if (peer !== undefined) return peer
  }

  return undefined
}
