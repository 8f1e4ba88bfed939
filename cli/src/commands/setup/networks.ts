/** Creates the default network, its router, and the bridges and external network of its uplink. */
import {
  BridgePhase,
  BridgeServiceService,
  CreateBridgeRequest,
  CreateNetworkRequest,
  CreateRouterRequest,
  DeleteBridgeRequest,
  NetworkKind,
  NetworkServiceService,
  RouterServiceService,
  UpdateRouterRequest,
} from '@keelson/shared/api'
import { errorChain, ifFound, KeelsonError } from '@keelson/shared/errors'
import type { Client } from '../../client/index.ts'
import {
  addressOf,
  firstHostOf,
  installHostNat,
  linkWith,
  NAT_BRIDGE,
  NAT_GATEWAY,
  NAT_PORT,
  type NetworkPlan,
  overlaps,
  type Planned,
  probeSsh,
  rangesOutside,
  type Server,
  subnetOf,
  UPLINK_BRIDGE,
  type Uplink,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { waitForBridge } from '../bridge/wait.ts'
import { untilResolved } from './api-session.ts'
import { enableIpv6 } from './ipv6.ts'
import { DEFAULT_NAME } from './nodes.ts'

const SSH_TIMEOUT_MS = 60_000

/** The external network of each kind of uplink. */
export const EXTERNAL_NETWORKS = { nat: 'nat', bridge: 'uplink' } as const

/** The subnets of a server's cluster and replication interfaces. */
export function subnetsOf(server: Planned): string[] {
  const { address, replicationAddress } = server.plan
  return [address, replicationAddress].flatMap(
    (one) => linkWith(server, one)?.addresses.map(subnetOf) ?? [],
  )
}

/** Sets up NAT through a node's own address. VMs are kept from the cluster's ports on `peers`. */
export async function prepareNat(
  session: Session,
  server: Planned<Server>,
  peers: readonly string[],
): Promise<void> {
  session.progress.note('setting up NAT')
  const own = subnetsOf(server)
  const subnets = [...own, ...peers.filter((peer) => !own.some((one) => overlaps(one, peer)))]
  await installHostNat(server.host, [...new Set(subnets)])
}

/** Connects a node's prepared NAT to the external network. */
export async function connectNat(session: Session, server: Planned): Promise<void> {
  const client = await session.client()
  const request = CreateBridgeRequest.fromPartial({
    name: NAT_BRIDGE,
    spec: { node: server.name, ports: [NAT_PORT] },
  })

  const { bridge } = await client.call(BridgeServiceService.createBridge, request)
  await waitForBridge(session, bridge!, 'ready')
}

/**
 * Bridges a node's interface. The agent rolls back if it loses the coordinators, and this deletes
 * the bridge if SSH is lost. Call it for one node at a time, so that etcd keeps its quorum.
 */
export async function connectBridge(
  session: Session,
  { name: node, ssh }: Planned,
  port: string,
): Promise<void> {
  session.progress.note(`${node}: bridging ${port}`)
  const client = await session.client()
  const { createBridge, deleteBridge, getBridge } = BridgeServiceService
  const key = { name: UPLINK_BRIDGE, node }
  const spec = { node, ports: [port], trial: true }
  await client.call(createBridge, CreateBridgeRequest.fromPartial({ name: UPLINK_BRIDGE, spec }))

  try {
    await untilResolved(session, async () => {
      const { message = '', phase } = (await client.call(getBridge, key)).bridge?.status ?? {}
      if (message.includes('rolled back')) throw new KeelsonError('FAILED_PRECONDITION', message)
      return phase === BridgePhase.BRIDGE_PHASE_READY ? '' : message || 'the bridge is not ready'
    })
    await untilResolved({ ...session, timeoutMs: SSH_TIMEOUT_MS }, () =>
      probeSsh(session, ssh).then(() => '', errorChain),
    )
  } catch (error) {
    await client.call(deleteBridge, DeleteBridgeRequest.fromPartial(key))
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `cannot bridge ${port} on ${node}; the bridge is being removed`,
      {
        details: [
          errorChain(error),
          'check the switch port, or repeat the command with another --uplink',
        ],
      },
    )
  }
}

/** Creates the network and the router unless they exist, and connects the router to the uplink. */
export async function createNetworks(
  session: Session,
  { dns, mtuBytes, subnet, uplink }: NetworkPlan,
): Promise<void> {
  session.progress.note('creating the default network')
  const client = await session.client()
  const name = DEFAULT_NAME
  const { createNetwork, getNetwork } = NetworkServiceService
  const { createRouter, getRouter, updateRouter } = RouterServiceService
  const subnets = [{ cidr: subnet, gateway: firstHostOf(subnet), dhcp: { dnsServers: [...dns] } }]
  if (!(await ifFound(client.call(getNetwork, { name })))) {
    await client.call(
      createNetwork,
      CreateNetworkRequest.fromPartial({ name, spec: { subnets, mtuBytes } }),
    )
  }

  const { router } =
    (await ifFound(client.call(getRouter, { name }))) ??
    (await client.call(
      createRouter,
      CreateRouterRequest.fromPartial({ name, spec: { networks: [name] } }),
    ))
  if (uplink.kind === 'none') return

  const network = EXTERNAL_NETWORKS[uplink.kind]

  // Routed ranges are added after the creation, so repeating it would be refused.
  const external = await ifFound(client.call(getNetwork, { name: network }))
  if (!external?.network?.spec?.routedRanges.length) {
    await createExternalNetwork(client, network, uplink)
  }

  if (uplink.kind === 'bridge' && uplink.ipv6) {
    await enableIpv6(client, { external: network, internal: name }, uplink.ipv6)
  }

  if (router?.spec?.exit?.network !== network) {
    await client.call(
      updateRouter,
      UpdateRouterRequest.fromPartial({ name, spec: { ...router?.spec, exit: { network } } }),
    )
  }

  await untilResolved(session, async () => {
    const status = (await client.call(getRouter, { name })).router?.status
    return status?.exitNode ? '' : status?.message || 'the router has no gateway node'
  })
}

async function createExternalNetwork(client: Client, name: string, uplink: Uplink): Promise<void> {
  const isBridged = uplink.kind === 'bridge'
  const gateway = isBridged ? uplink.gateway : NAT_GATEWAY
  const excludedRanges = isBridged ? rangesOutside(uplink.range, gateway) : []
  const spec = {
    kind: NetworkKind.NETWORK_KIND_FLAT,
    physicalNetwork: name,
    bridgeMappings: [{ bridge: isBridged ? UPLINK_BRIDGE : NAT_BRIDGE }],
    subnets: [{ cidr: subnetOf(gateway), gateway: addressOf(gateway), excludedRanges }],
  }

  await client.call(
    NetworkServiceService.createNetwork,
    CreateNetworkRequest.fromPartial({ name, spec }),
  )
}
