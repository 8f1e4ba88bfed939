/** The gRPC handlers of NetworkService. */
import type { NetworkPort, NetworkServiceService } from '@keelson/shared/api'
import {
  int64,
  networkSpecCodec,
  portReadingCodec,
  required,
  trafficProtocolCodec,
} from '@keelson/shared/codec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { checkScopedName } from '@keelson/shared/model'
import {
  admitNamed,
  admitNetworkSpec,
  admitOwner,
  networks,
  requireFound,
  tracePackets,
} from '../kinds/index.ts'
import type { Port } from '../state/index.ts'
import { requireReadAccess } from './authorization.ts'
import { decodeToken, encodeToken, pageSize } from './listing/index.ts'
import { authorizeMutation } from './mutation.ts'
import { presentCommitted, presentRecord, resourceHandlers } from './resource.ts'
import { visibleTraceSteps } from './tenancy/trace.ts'
import type { CurrentTerm } from './term.ts'

/** NetworkService. */
export function networkHandlers(
  current: CurrentTerm,
): ServiceHandlers<typeof NetworkServiceService> {
  return {
    ...resourceHandlers(current, networks),

    async createNetwork(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const name = checkScopedName('network', request.name)
      const spec = admitNetworkSpec(required(networkSpecCodec).read(request.spec, 'spec'))
      const fields = { ...admitNamed(request), ...admitOwner(request), spec }
      return {
        network: presentCommitted(term, networks, name, await submit('CreateNetwork', fields)),
      }
    },

    async updateNetwork({ spec, ...request }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const asked = request.expectedResourceVersion
      const committed = await submit('UpdateNetwork', {
        ...request,
        expectedResourceVersion: int64.read(asked, 'expected_resource_version'),
        ...(spec && { spec: admitNetworkSpec(networkSpecCodec.read(spec, 'spec')) }),
      })

      return { network: presentCommitted(term, networks, request.name, committed) }
    },

    async setNetworkSecrets(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const committed = await submit('SetNetworkSecrets', request)
      return { network: presentCommitted(term, networks, request.name, committed) }
    },

    async deleteNetwork(request, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { name } = request
      const before = requireFound(term.pipeline.state.table('network').get(name), 'network', name)
      const { record } = await submit('DeleteNetwork', request)

      // A network that is on no node is deleted immediately.
      const status = { ...before.status, phase: 'Deleting' as const }
      return {
        network: presentRecord(term, networks, record('network', name) ?? { ...before, status }),
      }
    },

    async tracePackets({ protocol, ...packets }, context) {
      requireReadAccess(context)
      const { pipeline, whole } = current(context)
      const { state } = pipeline
      const carried = trafficProtocolCodec.read(protocol, 'protocol')
      const { arrives, steps } = tracePackets(whole ?? state, { ...packets, protocol: carried })
      await pipeline.settled()
      return { arrives, steps: [...(whole ? visibleTraceSteps(state, steps) : steps)] }
    },

    async listNetworkPorts({ network, node, pageSize: asked, pageToken }, context) {
      requireReadAccess(context)
      const { dispatcher, pipeline } = current(context)
      const { state } = pipeline
      requireFound(state.table('network').get(network), 'network', network)

      const after = pageToken === '' ? '' : decodeToken(pageToken)
      const limit = pageSize(asked)
      const rows = [...state.plugged.of(network).ports.values()]
        // An administrator's VM in a tenant's network is not the tenant's to see.
        .filter((port) => state.virtualMachines.has(port.machine))
        .filter((port) => (node === '' || port.node === node) && placeOf(port) > after)
        .sort((a, b) => (placeOf(a) < placeOf(b) ? -1 : 1))

      const page = rows.slice(0, limit)
      const last = page.at(-1)
      const told = [...new Set(page.map((port) => port.node))].flatMap((one) => {
        const { connected, readings } = dispatcher.presence(one) ?? {}
        return (connected && readings?.ports?.ports) || []
      })

      const metrics = new Map(told.map((one) => [one.id, portReadingCodec.write(one)]))
      await pipeline.settled()
      return {
        ports: page.map((port) => ({ ...shownPort(port), reading: metrics.get(port.id) })),
        nextPageToken: last && rows.length > limit ? encodeToken(placeOf(last)) : '',
        resourceVersion: BigInt(state.revision),
      }
    },
  }
}

/** A port's sort key: VM, then interface. */
const placeOf = (port: Port) => `${port.machine}/${port.interface}`

function shownPort({
  id,
  interface: name,
  ipAddresses,
  macAddress,
  machine,
  node,
}: Port): NetworkPort {
  return {
    virtualMachine: machine,
    interface: name,
    node,
    macAddress,
    ipAddresses: [...ipAddresses],
    id,
  }
}
