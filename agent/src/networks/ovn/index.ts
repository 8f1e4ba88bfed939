/**
 * Implements tenant networks, routers and security groups with OVN. Each node runs its own OVN,
 * filled from its desired state, so its networks work without the coordinator or other nodes.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { DriverModule } from '../../reconcile/index.ts'

export {
  METADATA_ADDRESS,
  metadataMacAddress,
  metadataPortUid,
  sshRelayPort,
} from './northbound/index.ts'
export { createPortCounters } from './port-counters.ts'
export { GENEVE_PORT } from './southbound.ts'

import { createOvnDriver } from './driver.ts'
import { simulateNetworks } from './simulated.ts'

/** The driver module for the item kinds "network", "port", "router" and "securityGroup". */
export const networkModule: DriverModule = {
  real({ dataDirectory, networksDirectory, sysroot, ...node }) {
    const module = join(sysroot, 'sys/module/openvswitch')
    const parts = {
      ...node,
      stateDirectory: join(dataDirectory, 'networks'),
      runDirectory: networksDirectory,
      switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
      // The module may come later, with the package of Open vSwitch. The userspace datapath
      // ignores routing rules, and would bypass WireGuard.
      datapath: () => (existsSync(module) || node.requiresEncryption() ? 'system' : 'netdev'),
    }

    return (context) => createOvnDriver(parts, context)
  },
  simulated:
    ({ node }) =>
    () =>
      simulateNetworks(node),
}
