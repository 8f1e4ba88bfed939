/** Derives a VM's status label and IP addresses. */
import type { VirtualMachine } from '@keelson/shared/model'
import type { StatusLabel } from '../../status-labels.ts'

const PHASES: Readonly<Record<VirtualMachine['status']['phase'], StatusLabel>> = {
  Pending: ['warn', 'Unschedulable'],
  Starting: ['work', 'Starting'],
  Running: ['ok', 'Running'],
  Migrating: ['work', 'Migrating'],
  Stopping: ['work', 'Stopping'],
  Stopped: ['hold', 'Stopped'],
  Failed: ['bad', 'Failed'],
  Unknown: ['bad', 'Node unreachable'],
  Deleting: ['work', 'Being deleted'],
}

export const vmStatusLabel = ({ status }: VirtualMachine): StatusLabel =>
  status.rescue && status.phase === 'Running' ? ['warn', 'Rescue mode'] : PHASES[status.phase]

/** Those that the guest has, or those that are reserved for it. */
export function addressesOf({ status }: VirtualMachine): readonly string[] {
  return status.interfaces.flatMap(({ ipAddresses, observedIpAddresses }) =>
    observedIpAddresses.length > 0 ? observedIpAddresses : ipAddresses,
  )
}
