/**
 * What guests read at 169.254.169.254: who they are, and what they are told at their first boot.
 * Each host answers its own guests, in the networks that want it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isSea } from 'node:sea'
import type { HostRoom, Making } from '../../reconcile/index.ts'
import { startMetadata } from './metadata.ts'

/** Nobody asks on hosts that do not exist. */
const IDLE: Making = {
  offer: () => undefined,
  observed: () => [],
  kinds: () => [],
  stop: async () => undefined,
}

/** It makes nothing that the document names, and says nothing of it. */
export const metadata: HostRoom = {
  start: ({ networksDirectory, node, runner, sysroot }) => {
    const program = isSea() ? [process.execPath] : [process.execPath, process.argv[1]!]
    const host = {
      node,
      runner,
      directory: networksDirectory,
      helper: [...program, 'hand-over'],
      switchSocket: join(sysroot, 'run/openvswitch/db.sock'),
      isUserspace: () => !existsSync(join(sysroot, 'sys/module/openvswitch')),
    }
    return (options) => startMetadata(host, options)
  },
  simulate: () => () => IDLE,
}
