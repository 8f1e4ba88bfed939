/** Logs in to a cluster's nodes, which test the ports of new servers and keep VMs from them. */
import { type Node, NodePhase } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import { cidrContains } from '../../resource/index.ts'
import {
  type NamedHost,
  type Planned,
  protectSubnets,
  readKnownHosts,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import type { Logins } from '../cluster/lifecycle/index.ts'
import { subnetsOf } from './networks.ts'

/** A cluster's nodes. */
export interface ExistingNodes {
  readonly nodes: readonly Node[]
  /** The names of those that do NAT through their own addresses. */
  readonly natNodes: readonly string[]
}

const PROBING_NODES = 3

/**
 * Opens a few nodes with saved SSH addresses, and all that do NAT in another subnet than a new
 * server. A failure is only a warning: a server is often added because a node is down.
 */
export async function openExistingNodes(
  { progress, terminal }: Session,
  logins: Logins,
  { natNodes, nodes }: ExistingNodes,
  servers: readonly Planned[],
): Promise<NamedHost[]> {
  const known = await readKnownHosts(terminal)
  const opened: NamedHost[] = []
  for (const node of nodes) {
    const name = node.meta?.name ?? ''
    if (servers.some((server) => server.name === name)) continue

    const needsRules = natNodes.includes(name) && !servers.every((one) => sharesSubnet(one, node))
    const canProbe =
      node.status?.phase === NodePhase.NODE_PHASE_ONLINE && known.some((one) => one.node === name)
    if (!needsRules && !(canProbe && opened.length < PROBING_NODES)) continue

    try {
      opened.push({ name, host: await logins.connectNode(node) })
    } catch (error) {
      terminal.signal.throwIfAborted()
      const effect = needsRules
        ? 'until you repeat this command, its NAT may let VMs reach the new DRBD ports'
        : 'no ports are tested from it'

      progress.warn(`cannot log in to ${name}: ${errorChain(error)}; ${effect}`)
    }
  }

  return opened
}

function sharesSubnet(server: Planned, { status }: Node): boolean {
  return subnetsOf(server).some((cidr) => cidrContains(cidr, status?.replication?.address ?? ''))
}

/** Adds the servers' subnets to the NAT rules of the nodes that have any. */
export async function extendNatRules(
  { progress, terminal }: Session,
  nodes: readonly NamedHost[],
  servers: readonly Planned[],
): Promise<void> {
  const subnets = [...new Set(servers.flatMap(subnetsOf))]
  for (const { host, name } of nodes) {
    await protectSubnets(host, subnets).catch((error: unknown) => {
      terminal.signal.throwIfAborted()
      progress.warn(
        `${name}: ${errorChain(error)}; keep VMs from the DRBD ports in ${subnets.join(', ')} with your own rules`,
      )
    })
  }
}
