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

/** The default sockets of the monolithic libvirtd and of the modular virtqemud. */
const SOCKETS = ['/run/libvirt/libvirt-sock', '/run/libvirt/virtqemud-sock']

/** The socket that a libvirt URI names, or else the first default socket that exists. */
async function findLibvirtSocket(uri: string): Promise<string> {
  const configured = new URL(uri).searchParams.get('socket')
  if (configured) return configured

  for (const path of SOCKETS) {
    const exists = await access(path).then(
      () => true,
      () => false,
    )
    if (exists) return path
  }

  throw new KeelsonError('UNAVAILABLE', `libvirt is not listening on any of ${SOCKETS.join(', ')}`)
}
