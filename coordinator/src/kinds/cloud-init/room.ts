import { formatSize, type VirtualMachineSpec } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { forbid } from '../common/refuse.ts'

/** A host is told of all its machines in one message, which has twice as much room. */
const MOST_BYTES = 2 * 2 ** 20

/** FAILED_PRECONDITION if a host could not be told of one more machine with so much user data. */
export function requireSeedRoom(
  state: StateView,
  node: string,
  { cloudInit }: VirtualMachineSpec,
): void {
  const wantedBytes = cloudInit?.userData.length ?? 0
  if (wantedBytes === 0) return
  const hasBytes = [...state.hosts.machinesOn(node)].reduce(
    (sum, name) => sum + (state.virtualMachines.get(name)?.spec.cloudInit?.userData.length ?? 0),
    0,
  )
  if (hasBytes + wantedBytes <= MOST_BYTES) return
  forbid(
    `the VMs on node ${node} have ${formatSize(hasBytes)} of user data; ` +
      `${formatSize(wantedBytes)} more would exceed the limit of ${formatSize(MOST_BYTES)}`,
    'have the guest download large content from a server, or use another node',
  )
}
