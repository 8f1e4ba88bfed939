/**
 * The driver that serves instance metadata to this node's guests, in each network that enables it.
 */

import type { IncomingMessage, ServerResponse } from 'node:http'
import type { Server } from 'node:net'
import { METADATA_ADDRESS } from '../../networks/ovn/index.ts'
import type { BatchDriver, Environment } from '../../reconcile/index.ts'
import { serveGuests } from './connections.ts'
import {
  type MetadataEndpoint,
  type MetadataEndpointDeps,
  openMetadataEndpoints,
} from './endpoints.ts'
import { findMetadataNetworks, type MetadataNetwork } from './guests.ts'
import { metadataResponse } from './responses.ts'

/** Serves metadata on a real node. */
export function createMetadataDriver(
  node: MetadataEndpointDeps,
  { clock, log }: Environment,
): BatchDriver {
  const doors = openMetadataEndpoints(node)
  const open = new Map<string, { readonly door: MetadataEndpoint; readonly server: Server }>()
  let networks: ReadonlyMap<string, MetadataNetwork> = new Map()

  /** Whether the endpoints of networks that no longer use the service have been removed. */
  let isTidy = false

  function close(uid: string): void {
    open.get(uid)?.server.close()
    open.delete(uid)
  }

  return {
    mode: 'Batch',
    name: 'metadata',
    kinds: ['network', 'port', 'machine'],
    capabilities: () => [],
    accept(items) {
      networks = findMetadataNetworks(items, node.node)
    },
    async apply(signal) {
      if (networks.size === 0 && isTidy) return

      for (const uid of open.keys()) {
        if (!networks.has(uid)) close(uid)
      }

      await doors.keepOnly([...networks.keys()], signal)
      isTidy = networks.size === 0

      for (const [uid, network] of networks) {
        const door = await doors.make(uid, network, signal)
        const before = open.get(uid)
        if (before?.door.made === door.made) continue

        close(uid)

        const server = await door.listen({ address: METADATA_ADDRESS, port: 80 })
        serveGuests(server, clock, (request, response) =>
          respond(request, response, networks.get(uid)?.guests),
        )
        open.set(uid, { door, server })
        log.info({ network: uid }, 'guests are answered')
      }
    },
    async close() {
      for (const uid of [...open.keys()]) close(uid)
    },
  }
}

function respond(
  { headers, method, socket, url = '/' }: IncomingMessage,
  response: ServerResponse,
  guests: MetadataNetwork['guests'] = new Map(),
): void {
  const guest = guests.get((socket.remoteAddress ?? '').replace(/^::ffff:/, ''))
  // A forwarded request, as from a proxy in the guest, does not count as the guest's own.
  const isItself = method === 'GET' && headers['x-forwarded-for'] === undefined
  const answer = guest && isItself ? metadataResponse(guest, url) : undefined
  response.writeHead(answer === undefined ? 404 : 200, { 'content-type': 'text/plain' })
  response.end(answer)
}
