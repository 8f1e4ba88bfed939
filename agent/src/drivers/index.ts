/**
 * Lists the drivers for all kinds of node item (the resources in a node's desired state), for real
 * and simulated nodes.
 */

import { bgpModule } from '../networks/bgp/index.ts'
import { bridgeModule } from '../networks/bridges/index.ts'
import { conntrackModule } from '../networks/conntrack/index.ts'
import { networkModule } from '../networks/ovn/index.ts'
import { simulateWireguard } from '../networks/wireguard/index.ts'
import type {
  CreateDriver,
  DriverModule,
  NodeDriverDeps,
  SimulatedNode,
} from '../reconcile/index.ts'
import { backupModule } from '../storage/backups/index.ts'
import { volumeCopyModule } from '../storage/copy/index.ts'
import { volumeExportModule } from '../storage/export/index.ts'
import { imageModule } from '../storage/images/index.ts'
import { volumeImportModule } from '../storage/import/index.ts'
import { vmModule } from '../vms/index.ts'
import { metadataModule } from '../vms/metadata/index.ts'

const MODULES: readonly DriverModule[] = [
  bridgeModule,
  networkModule,
  conntrackModule,
  bgpModule,
  imageModule,
  volumeExportModule,
  volumeImportModule,
  volumeCopyModule,
  vmModule,
  metadataModule,
  backupModule,
]

/** The drivers of a real node, except for WireGuard's, which opens with the ledger. */
export function realDrivers(node: NodeDriverDeps): readonly CreateDriver[] {
  return MODULES.map((module) => module.real(node))
}

/** The drivers of a simulated node. */
export function simulatedDrivers(node: SimulatedNode): readonly CreateDriver[] {
  return [...MODULES.flatMap((module) => module.simulated?.(node) ?? []), simulateWireguard]
}
