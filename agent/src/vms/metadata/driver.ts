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

/**
 * Creates the driver of the instance metadata service. For each tenant network that enables the
 * service and has guests on this node, it runs an HTTP server in a dedicated network namespace.
 */
export function createMetadataDriver(
  deps: MetadataEndpointDeps,
  { clock, log }: Environment,
): BatchDriver {
  const endpoints = openMetadataEndpoints(deps)
  const listeners = new Map<
    string,
    { readonly endpoint: MetadataEndpoint; readonly server: Server }
  >()

  let networks: ReadonlyMap<string, MetadataNetwork> = new Map()

  /** Starts as false, because an earlier agent process may have left endpoints. */
  let hasRemovedAllEndpoints = false

  function close(uid: string): void {
    listeners.get(uid)?.server.close()
    listeners.delete(uid)
  }

  return {
    mode: 'Batch',
    name: 'metadata',
    kinds: ['network', 'port', 'machine'],
    capabilities: () => [],
    accept(items) {
      networks = findMetadataNetworks(items, deps.node)
    },
    async apply(signal) {
      if (networks.size === 0 && hasRemovedAllEndpoints) return

      for (const uid of listeners.keys()) {
        if (!networks.has(uid)) close(uid)
      }

      await endpoints.keepOnly([...networks.keys()], signal)
      hasRemovedAllEndpoints = networks.size === 0

      for (const [uid, network] of networks) {
        const endpoint = await endpoints.ensure(uid, network, signal)

        // Keep the network's server, unless its namespace has been recreated.
        const existing = listeners.get(uid)
        if (existing?.endpoint.namespaceId === endpoint.namespaceId) continue

        close(uid)

        const server = await endpoint.listen({ address: METADATA_ADDRESS, port: 80 })

        // The guests are looked up for each request, because the server outlives changes to them.
        serveGuests(server, clock, (request, response) =>
          respond(request, response, networks.get(uid)?.guests),
        )
        listeners.set(uid, { endpoint, server })
        log.info({ network: uid }, 'serving instance metadata')
      }
    },
    async close() {
      for (const uid of [...listeners.keys()]) close(uid)
    },
  }
}

/**
 * Answers a metadata request for the guest that has the request's source IP address. Any other
 * request gets a 404.
 */
function respond(
  { headers, method, socket, url = '/' }: IncomingMessage,
  response: ServerResponse,
  guests: MetadataNetwork['guests'] = new Map(),
): void {
  const guest = guests.get((socket.remoteAddress ?? '').replace(/^::ffff:/, ''))
  // A forwarded request, as from a proxy in the guest, does not count as the guest's own.
  const isDirectGet = method === 'GET' && headers['x-forwarded-for'] === undefined
  const body = guest && isDirectGet ? metadataResponse(guest, url) : undefined
  response.writeHead(body === undefined ? 404 : 200, { 'content-type': 'text/plain' })
  response.end(body)
}
