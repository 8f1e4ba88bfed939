/** Keeps one VM or router from filling the node's conntrack table. */
import { totalmem } from 'node:os'
import { join } from 'node:path'
import type { DriverModule } from '../../reconcile/index.ts'
import { createConntrackDriver } from './driver.ts'

export { readConnectionLimits } from './table.ts'

/** The driver module. Simulated nodes have no connections. */
export const conntrackModule: DriverModule = {
  real({ runner, sysroot }) {
    const deps = {
      runner,
      sysroot,
      memoryBytes: totalmem(),
      switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
      switchTarget: 'ovs-vswitchd',
    }

    return (context) => createConntrackDriver(deps, context)
  },
}
