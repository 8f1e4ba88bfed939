/**
 * The instance metadata service at 169.254.169.254, with each guest's identity and cloud-init data.
 * Each node serves its own guests, in networks that enable it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { ownCommand } from '../../processes/index.ts'
import type { DriverModule } from '../../reconcile/index.ts'
import { createMetadataDriver } from './driver.ts'

export { DISABLE_ROUTING } from './endpoints.ts'

/** Reads the items of other drivers, and reports none. */
export const metadataModule: DriverModule = {
  real: ({ networksDirectory, node, runner, sysroot }) => {
    const program = ownCommand()
    const deps = {
      node,
      runner,
      directory: networksDirectory,
      helper: [...program, 'hand-over'],
      switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
      isUserspace: () => !existsSync(join(sysroot, 'sys/module/openvswitch')),
    }

    return (context) => createMetadataDriver(deps, context)
  },
}
