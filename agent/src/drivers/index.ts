/**
 * Lists the drivers for all kinds of node item (the resources in a node's desired state), for real
 * and simulated nodes.
 */
import { bridges } from '../networks/bridges/index.ts'
import { networks } from '../networks/ovn/index.ts'
import { simulateWireguard } from '../networks/wireguard/index.ts'
import type { CreateDriver, DriverHost, DriverModule, SimulatedNode } from '../reconcile/index.ts'
import { backups } from '../storage/backups/index.ts'
import { volumeExports } from '../storage/export/index.ts'
import { images } from '../storage/images/index.ts'
import { machines } from '../vms/index.ts'
import { metadata } from '../vms/metadata/index.ts'

const MODULES: readonly DriverModule[] = [
  bridges,
  networks,
  images,
  volumeExports,
  machines,
  metadata,
  backups,
]

/** The drivers of a real node, except for WireGuard's, which opens with the ledger. */
export function realDrivers(host: DriverHost): readonly CreateDriver[] {
  return MODULES.map((module) => module.real(host))
}

/** The drivers of a simulated node. */
export function simulatedDrivers(node: SimulatedNode): readonly CreateDriver[] {
  return [...MODULES.flatMap((module) => module.simulated?.(node) ?? []), simulateWireguard]
}
