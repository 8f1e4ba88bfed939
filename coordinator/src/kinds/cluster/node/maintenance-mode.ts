/**
 * Starts and ends maintenance mode, in which a cordoned node's replicas wait for it instead of
 * being rebuilt.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Node } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'

const DEFAULT_SECONDS = 2 * 3_600
const MAX_SECONDS = 7 * 24 * 3_600

/**
 * Puts a node in maintenance mode, or sets a new deadline. 0 seconds means the default duration,
 * and never shortens an existing deadline.
 */
export function enterMaintenance(draft: Draft, name: string, seconds: number): void {
  if (seconds > MAX_SECONDS) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      'maintenance mode can hold rebuilds back for at most 7 days',
      {
        details: [`for a longer absence, move the replicas too: keelson node drain ${name}`],
      },
    )
  }

  const node = draft.get('node', name)!
  const deadline = draft.stamp.now + (seconds || DEFAULT_SECONDS) * 1_000
  const maintenanceUntil =
    seconds > 0 ? deadline : Math.max(deadline, node.status.maintenanceUntil ?? 0)

  // Remember the VMs that are on the node now, so that they migrate back after the maintenance.
  const localVmUids = [...draft.state.nodeIndex.vmsOn(name)]
    .map((vm) => draft.state.virtualMachines.get(vm)!)
    .filter(({ status }) => status.node === name)
    .map(({ meta }) => meta.uid)

  const displaced = new Set([...(node.status.displacedVmUids ?? []), ...localVmUids])
  const inMaintenance = { ...node, status: { ...node.status, maintenanceUntil } }
  draft.put('node', name, withDisplacedVms(inMaintenance, [...displaced]))

  const message = `its replicas are not rebuilt before ${new Date(maintenanceUntil).toISOString()}`
  draft.event('Normal', 'NodeInMaintenance', `node/${name}`, message)
}

/**
 * Returns the node with its maintenance mode ended. If `returnsVms` is set, the node keeps its list
 * of the VMs that left for the maintenance, so that they migrate back. Otherwise the list is
 * cleared.
 */
export function withoutMaintenance(node: Node, returnsVms = false): Node {
  const { maintenanceUntil, ...status } = node.status
  if (maintenanceUntil === undefined) return node
  return returnsVms ? { ...node, status } : withDisplacedVms({ ...node, status }, [])
}

/** Replaces the list of VMs that migrate back to the node after maintenance. */
export function withDisplacedVms(node: Node, displacedVmUids: readonly string[]): Node {
  const { displacedVmUids: _, ...status } = node.status
  return { ...node, status: displacedVmUids.length > 0 ? { ...status, displacedVmUids } : status }
}
