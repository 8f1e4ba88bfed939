/**
 * Starts and ends maintenance mode, in which a cordoned node's replicas wait for it instead of
 * being rebuilt.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Node } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'

const DEFAULT_SECONDS = 2 * 3_600
const MAX_SECONDS = 7 * 24 * 3_600

/** Enters the mode or sets a new end. With 0 seconds, a later end that is already set stays. */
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
  const end = draft.stamp.now + (seconds || DEFAULT_SECONDS) * 1_000
  const maintenanceUntil = seconds > 0 ? end : Math.max(end, node.status.maintenanceUntil ?? 0)
  const running = [...draft.state.nodeIndex.vmsOn(name)]
    .map((vm) => draft.state.virtualMachines.get(vm)!)
    .filter(({ status }) => status.node === name)
    .map(({ meta }) => meta.uid)

  const displaced = new Set([...(node.status.displacedVmUids ?? []), ...running])
  const entered = { ...node, status: { ...node.status, maintenanceUntil } }
  draft.put('node', name, withDisplacedVms(entered, [...displaced]))

  const message = `its replicas are not rebuilt before ${new Date(maintenanceUntil).toISOString()}`
  draft.event('Normal', 'NodeInMaintenance', `node/${name}`, message)
}

/** The node after it has left the mode. Its VMs move back only if `returnsVms` is set. */
export function withoutMaintenance(node: Node, returnsVms = false): Node {
  const { maintenanceUntil, ...status } = node.status
  if (maintenanceUntil === undefined) return node
  return returnsVms ? { ...node, status } : withDisplacedVms({ ...node, status }, [])
}

/** The node with another list of VMs to move back. */
export function withDisplacedVms(node: Node, displacedVmUids: readonly string[]): Node {
  const { displacedVmUids: _, ...status } = node.status
  return { ...node, status: displacedVmUids.length > 0 ? { ...status, displacedVmUids } : status }
}
