/** Decodes the node's desired networks, ports, routers and security groups. */

import type { DesiredItem } from '@keelson/shared/model'
import {
  decodeItem,
  type GroupRuleSpec,
  type NetworkSpec,
  type PortSpec,
  type RouterInterfaceSpec,
  type RouterSpec,
  specField,
} from '@keelson/shared/node-items'

/** A local or remote port. */
export interface Port {
  readonly uid: string
  readonly spec: PortSpec
  /** The port is on this node, or its VM is migrating here. */
  readonly isOurs: boolean
}

/** A network with every port that is known of it. */
export interface Network {
  readonly uid: string
  readonly spec: NetworkSpec
  readonly ports: readonly Port[]
}

/** A router's connection to a network. */
export interface RouterInterface {
  readonly spec: RouterInterfaceSpec
  readonly network: Network
}

/** A router with its interfaces to this node's networks. */
export interface Router {
  readonly uid: string
  readonly spec: RouterSpec
  readonly interfaces: readonly RouterInterface[]
  /** Routers on this node that are peered with this one. */
  readonly peers: readonly Pick<Router, 'uid' | 'spec' | 'interfaces'>[]
}

/** A security group with its ports on this node. */
export interface DesiredSecurityGroup {
  readonly uid: string
  /** Uids. */
  readonly ports: readonly string[]
  readonly rules: readonly GroupRuleSpec[]
}

/** The decoded items. A network that is not listed is left alone. */
export interface DesiredNetworking {
  /** Those that should be there: with these ports, and no others. */
  readonly networks: readonly Network[]
  /** Uids of those that should go. */
  readonly absent: readonly string[]
  /** All that should be there. */
  readonly routers: readonly Router[]
  /** All that should be there. */
  readonly groups: readonly DesiredSecurityGroup[]
  /**
   * What is wrong with items, by uid. Networks stay as they were, ports and routers go, and a group
   * lets nothing in. A router may lack only some of its networks.
   */
  readonly refusals: ReadonlyMap<string, string>
  /** Why a network cannot reach remote ports, or a router its gateway node, by UID. */
  readonly unreached: ReadonlyMap<string, string>
}

/** Kinds of the items that are read here. */
export const KINDS = ['network', 'port', 'router', 'securityGroup'] as const
export type NetworkKind = (typeof KINDS)[number]

/** Decodes the desired items of `node`. */
export function readDesiredNetworking(
  items: readonly DesiredItem[],
  node: string,
): DesiredNetworking {
  const refusals = new Map<string, string>()
  const unreached = new Map<string, string>()

  // Packets carry only numbers: what shares one would get what is meant for another.
  const claimKey = claims((key, owner) => `tunnel key ${key} is already used by ${owner}`)

  // OVN rejects a database in which two nodes have the same address.
  const claimEnd = claims((end, owner) => `tunnels to ${end} lead to node "${owner}"`)
  const present = (kind: NetworkKind) =>
    items.filter((item) => item.kind === kind && item.intent === 'Present')

  function read<T>(wanted: readonly DesiredItem[], readItem: (item: DesiredItem) => T): T[] {
    return wanted.flatMap((item) => {
      try {
        return [readItem(item)]
      } catch (error) {
        refusals.set(item.uid, (error as Error).message)
        return []
      }
    })
  }

  function checkNode(meant: string): void {
    if (meant !== node) throw new Error(`it is meant for node "${meant}"`)
  }

  const ports = Map.groupBy(present('port'), ({ spec }) => specField('port', spec, 'network'))
  const claimsInside = new Map<string, Claim>()
  const networks = read(present('network'), ({ spec, uid }): Network => {
    const known = decodeItem('network', 'spec', spec)
    checkNode(known.node)
    claimKey(known.key, uid)
    claimEnd(known.tunnelAddress, node)

    const claimPort = claims((key, owner) => `tunnel key ${key} is already used by ${owner}`)
    claimsInside.set(uid, claimPort)

    const inside = read(ports.get(uid) ?? [], (port) => {
      const own = decodeItem('port', 'spec', port.spec)
      claimPort(own.key, port.uid)
      claimEnd(own.tunnelAddress, own.node)
      if (own.next) claimEnd(own.next.tunnelAddress, own.next.node)

      const isOurs = own.node === node || own.next?.node === node
      return { uid: port.uid, spec: own, isOurs }
    })

    // Errors of remote ports are not reported anywhere else.
    for (const port of ports.get(uid) ?? []) {
      const refusal = refusals.get(port.uid)
      if (refusal === undefined || specField('port', port.spec, 'node') === node) continue

      unreached.set(uid, `port ${specField('port', port.spec, 'name') ?? port.uid}: ${refusal}`)
    }

    return { uid, spec: known, ports: inside }
  })

  const byUid = new Map(networks.map((network) => [network.uid, network]))
  for (const { spec, uid } of present('port')) {
    if (!refusals.has(uid) && !byUid.has(specField('port', spec, 'network') ?? '')) {
      refusals.set(uid, 'its network is not on this node')
    }
  }

  const alone = read(present('router'), (item): Omit<Router, 'peers'> => {
    const { uid } = item
    const { exit, ...spec } = decodeItem('router', 'spec', item.spec)
    checkNode(spec.node)
    claimKey(spec.key, uid)
    if (exit) claimKey(exit.joinKey, `the exit of ${uid}`)

    let isReached = true
    try {
      if (exit) claimEnd(exit.tunnelAddress, exit.node)
    } catch (error) {
      isReached = false
      unreached.set(uid, `exit: ${(error as Error).message}`)
    }

    const interfaces = spec.interfaces.flatMap((each): RouterInterface[] => {
      try {
        const network = byUid.get(each.network)
        if (network === undefined) throw new Error('it is not on this node')

        // On a physical network, every node would respond as the router.
        if (network.spec.physical) throw new Error('it is on a wire')

        claimsInside.get(each.network)!(each.key, uid)
        return [{ network, spec: each }]
      } catch (error) {
        refusals.set(uid, `cannot connect to network ${each.network}: ${(error as Error).message}`)
        return []
      }
    })

    return { uid, spec: { ...spec, ...(exit && isReached && { exit }) }, interfaces }
  })

  const routers = alone.map((router): Router => {
    const { peers = [] } = router.spec
    // Each has to name the other: one that does not know of it yet has no way back.
    const isPeer = (one: Omit<Router, 'peers'>) =>
      peers.includes(one.uid) && one.spec.peers?.includes(router.uid)

    return { ...router, peers: alone.filter(isPeer) }
  })

  const here = new Set(networks.flatMap((network) => network.ports.flatMap(uidIfOurs)))
  const groups = present('securityGroup').map((item): DesiredSecurityGroup => {
    const members = specField('securityGroup', item.spec, 'ports') ?? []
    const known = members.filter((port) => here.has(port))
    const [rules = []] = read([item], ({ spec }) => decodeItem('securityGroup', 'spec', spec).rules)
    return { uid: item.uid, ports: known, rules }
  })

  const leaving = items.filter(({ intent, kind }) => kind === 'network' && intent === 'Absent')
  return { networks, absent: leaving.map(({ uid }) => uid), routers, groups, refusals, unreached }
}

/** Takes something for an owner; raises if it is that of another. */
type Claim = (thing: string | number, owner: string) => void

function claims(refusal: (thing: string | number, owner: string) => string): Claim {
  const owners = new Map<string | number, string>()

  return (thing, owner) => {
    const first = owners.get(thing) ?? owner
    if (first !== owner) throw new Error(refusal(thing, first))
    if (thing !== '') owners.set(thing, owner)
  }
}

function uidIfOurs({ isOurs, uid }: Port): readonly string[] {
  return isOurs ? [uid] : []
}
