/**
 * Proxies a local socket to the libvirt of a live migration's target node, for control calls and
 * relayed guest memory.
 */
import { once } from 'node:events'
import { chmod, mkdir, rm } from 'node:fs/promises'
import { createServer, type Server } from 'node:net'
import { dirname } from 'node:path'
import type { Duplex } from 'node:stream'
import { joinStreams } from '../../connection/peers/index.ts'
import { detectMigrationFinish } from './rpc-filter.ts'

/**
 * Listens on a Unix socket at `path`, and forwards each connection to the migration target's
 * libvirt through `connect`. Calls `onFinish` when that libvirt reports that it has the whole VM.
 */
export async function openMigrationProxy(
  path: string,
  connect: () => Promise<Duplex>,
  onFinish: () => void,
): Promise<Server> {
  const server = createServer(async (socket) => {
    socket.on('error', () => undefined)

    try {
      joinStreams(await connect(), socket, detectMigrationFinish(onFinish))
    } catch {
      socket.destroy()
    }
  })

  await mkdir(dirname(path), { recursive: true, mode: 0o700 })
  await rm(path, { force: true })
  await once(server.listen(path), 'listening')
  await chmod(path, 0o600)
  return server
}
