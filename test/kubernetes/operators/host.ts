/** Supplies what a kwok node lacks for the servers that operators create. */
import type { ControlPlane } from '../control-plane.ts'

/** Gives the host a disk for what servers write beside their volumes. */
export async function giveDisk({ kubectl }: ControlPlane, node: string): Promise<void> {
  const room = { 'ephemeral-storage': '1Ti' }
  const status = JSON.stringify({ status: { allocatable: room, capacity: room } })
  await kubectl('patch', 'node', node, '--subresource', 'status', '--patch', status)
}
