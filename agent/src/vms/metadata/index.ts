/**
 * What guests read at 169.254.169.254: who they are, and what they are told at their first boot.
 * Each host answers its own guests, in the networks that want it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isSea } from 'node:sea'
import type { DriverModule } from '../../reconcile/index.ts'
import { createMetadataDriver } from './metadata.ts'

/** Reads the items of other drivers, and reports none. */
export const metadata: DriverModule = {
  real: ({ networksDirectory, node, runner, sysroot }) => {
    const program = isSea() ? [process.execPath] : [process.execPath, process.argv[1]!]
    const host = {
      node,
      runner,
      directory: networksDirectory,
      helper: [...program, 'hand-over'],
      switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
      isUserspace: () => !existsSync(join(sysroot, 'sys/module/openvswitch')),
    }
    return (context) => createMetadataDriver(host, context)
  },
}
