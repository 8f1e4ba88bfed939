/** The connections that a live migration opens. The simulation replaces them. */
import { access } from 'node:fs/promises'
import { createConnection } from 'node:net'
import type { Duplex } from 'node:stream'
import { KeelsonError } from '@keelson/shared/errors'
import { callPeer, listenForPeers, openPeerStream } from '../../connection/peers/index.ts'
import { openDirectRoute } from './direct-source.ts'
import { openMigrationProxy } from './proxy.ts'

/** Connects a node with its peers and with its own libvirt. */
export interface MigrationSockets {
  readonly callPeer: typeof callPeer
  readonly listenForPeers: typeof listenForPeers
  readonly openPeerStream: typeof openPeerStream
  readonly openDirectRoute: typeof openDirectRoute
  readonly openMigrationProxy: typeof openMigrationProxy
  findLibvirtSocket(uri: string): Promise<string>
  connect(path: string): Duplex
}

/** The real connections. */
export const MIGRATION_SOCKETS: MigrationSockets = {
  callPeer,
  listenForPeers,
  openPeerStream,
  openDirectRoute,
  openMigrationProxy,
  findLibvirtSocket,
  connect: createConnection,
}

/** What libvirt listens at, where the daemon is one, and where it is many. */
const SOCKETS = ['/run/libvirt/libvirt-sock', '/run/libvirt/virtqemud-sock']

/** Where the libvirt behind an address listens. */
async function findLibvirtSocket(uri: string): Promise<string> {
  const told = new URL(uri).searchParams.get('socket')
  if (told) return told

  for (const path of SOCKETS) {
    if (
      await access(path).then(
        () => true,
        () => false,
      )
    ) {
      return path
    }
  }

  throw new KeelsonError('UNAVAILABLE', `libvirt is not listening on any of ${SOCKETS.join(', ')}`)
}
