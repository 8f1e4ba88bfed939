/** Derives a network's status label and segment description. */
import type { Network, Router } from '@keelson/shared/model'
import type { StatusLabel } from '../../status-labels.ts'

const PHASES: Readonly<Record<Network['status']['phase'], StatusLabel>> = {
  Pending: ['work', 'Being set up'],
  Ready: ['ok', 'Ready'],
  Degraded: ['warn', 'Degraded'],
  Deleting: ['work', 'Being deleted'],
}

export const networkStatusLabel = ({ status }: Network | Router): StatusLabel =>
  PHASES[status.phase]

/** Identifies the network's traffic: "segment 7", "public, VLAN 100", "public, untagged". */
export function describeSegment({ spec, status }: Network): string {
  if (spec.physicalNetwork === '') return `segment ${status.vni}`
  return `${spec.physicalNetwork}, ${status.vlanId > 0 ? `VLAN ${status.vlanId}` : 'untagged'}`
}
