/**
 * Refuses bridge changes that would break connectivity. A link stops carrying its own traffic once
 * it joins a bridge, so links in use stay outside, including the management link (the route to the
 * coordinator).
 */
import { BlockList, isIPv6 } from 'node:net'
import { KeelsonError } from '@keelson/shared/errors'
import type { NodeLinks, Route } from './host-links.ts'
import type { PortSpec } from './spec.ts'
import type { BridgeStep } from './step.ts'
import type { SwitchBridge, SwitchPort } from './switch.ts'

/**
 * Throws FAILED_PRECONDITION, naming the conflict or potential loss, if the step is unsafe on a
 * node with these links and bridges.
 */
export function checkStep(
  step: BridgeStep,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): void {
  if (step.type === 'SwitchOn' || step.type === 'Enter' || step.type === 'Leave') return

  if (step.type === 'Make') {
    refuseIf(whyNoBridge(step.spec.name, links, bridges))
    return checkPorts(step.spec.ports, [], links, bridges)
  }

  const bridge = bridges.find(({ uid }) => uid === step.uid)
  if (bridge === undefined) return

  const { name, ports } = bridge
  const ours = ports.filter(({ uid }) => uid === step.uid)
  const isHarmless =
    step.type === 'Change' &&
    !step.datapath &&
    step.remove.length === 0 &&
    !step.set.some((port) => ours.some((own) => own.name === port.name))
  if (!isHarmless) {
    const need = whyNeeded(name, links, bridges)
    refuseIf(need && `bridge ${name} ${need}`)
  }

  if (step.type === 'Remove') {
    const others = ports.filter((port) => port.uid === undefined && port.name !== name)
    const names = others.map((port) => port.name).join(', ')
    return refuseIf(names && `bridge ${name} has ports that Keelson does not manage: ${names}`)
  }

  // Manually added ports are adopted, and links may move between ports.
  const named = ports.filter((port) => step.set.some(({ name }) => name === port.name))
  checkPorts(step.set, [...ours, ...named], links, bridges)
}

/** A port whose link directly carries the route to the coordinator. */
export interface ManagementPort {
  readonly port: PortSpec
  readonly link: string
}

/** The port with which a step would add the management link, if any. */
export function findManagementPort(
  step: BridgeStep,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): ManagementPort | undefined {
  // Talos would move the addresses back, and has no shell from which to repair its network.
  if (links.isTalos) return undefined

  const ports = step.type === 'Make' ? step.spec.ports : step.type === 'Change' ? step.set : []
  for (const port of ports) {
    const link = port.links.find((one) => isWay(one, links) && !ownerOf(one, links, bridges))
    if (link !== undefined) return { port, link }
  }

  return undefined
}

/** The step without a port; undefined if nothing is left to do. */
export function withoutPort(step: BridgeStep, port: PortSpec): BridgeStep | undefined {
  const others = (ports: readonly PortSpec[]) => ports.filter((one) => one !== port)
  if (step.type === 'Make') {
    return { ...step, spec: { ...step.spec, ports: others(step.spec.ports) } }
  }

  if (step.type !== 'Change') return step

  const set = others(step.set)
  return set.length + step.remove.length > 0 || step.datapath ? { ...step, set } : undefined
}

/** Whether packets to a coordinator leave by this very link, and by nothing that stands on it. */
function isWay(link: string, { addresses, coordinators, routes }: NodeLinks): boolean {
  const hasAddress = (addresses.get(link) ?? []).length > 0
  return hasAddress && coordinators.some((one) => routeTo(one, routes)?.link === link)
}

/** Refuses names and links that others have; `own` are ports of the same bridge. */
function checkPorts(
  wanted: readonly PortSpec[],
  own: readonly SwitchPort[],
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): void {
  const there = new Set(own.flatMap((port) => port.links.map(({ name }) => name)))
  const others = bridges.flatMap(({ name, ports }) =>
    ports.filter((port) => !own.includes(port)).map((port) => ({ bridge: name, name: port.name })),
  )

  for (const { bond, links: names, name } of wanted) {
    const other = bond && others.find((port) => port.name === name)
    refuseIf(other && `the name ${name} is taken by a port of bridge ${other.bridge}`)

    for (const link of names) {
      if (!there.has(link)) refuseIf(whyNoLink(link, links, bridges))
    }
  }
}

function refuseIf(why: string | undefined): void {
  if (why) throw new KeelsonError('FAILED_PRECONDITION', why)
}

function whyNoBridge(
  name: string,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): string | undefined {
  const other = bridges.find((bridge) => bridge.name === name)
  if (other?.uid !== undefined) return `bridge ${name} already exists and belongs to ${other.uid}`
  if (other !== undefined) return `bridge ${name} already exists and is not managed by Keelson`

  const owner = ownerOf(name, links, bridges)
  if (owner !== undefined) return `the name ${name} is taken by a port of ${owner}`
  return links.names.includes(name) ? `this node already has an interface named ${name}` : undefined
}

/** Why a link cannot become a port of a bridge of ours; undefined if it can. */
function whyNoLink(
  link: string,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): string | undefined {
  const owner = ownerOf(link, links, bridges)
  if (owner !== undefined) return `port ${link} is in ${owner}`

  const talos = whyTalosNeeds(link, links, bridges)
  if (talos !== undefined) return talos

  const way = whyNeeded(link, links, bridges)
  if (way !== undefined && isWay(link, links)) {
    const moved = links.addresses.get(link)?.join(', ')
    return `port ${link} ${way}; use --trial to move it with ${moved} and its routes, with automatic rollback`
  }

  if (way !== undefined) return `port ${link} ${way}`

  // VLANs on it get their packets before the bridge does.
  const [address] = links.addresses.get(link) ?? []
  return address && `port ${link} is in use: ${address} would become unreachable`
}

/** The coordinators are pods there, so the route to them does not show the management link. */
function whyTalosNeeds(
  link: string,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): string | undefined {
  if (!links.isTalos) return undefined

  for (const [user, path] of pathsUp(link, links, bridges)) {
    const [address] = links.addresses.get(user) ?? []
    if (address === undefined) continue

    const remedy = 'use a spare interface that has "ignore: true" in the machine configuration'
    return `port ${link} carries the Talos API at ${address} (${path}); ${remedy}`
  }

  return undefined
}

/**
 * The connectivity that depends on a link or bridge: the route to a coordinator, or all outbound
 * access. Undefined if neither does.
 */
function whyNeeded(
  link: string,
  links: NodeLinks,
  bridges: readonly SwitchBridge[],
): string | undefined {
  const users = pathsUp(link, links, bridges)
  for (const coordinator of links.coordinators) {
    const path = users.get(routeTo(coordinator, links.routes)?.link ?? '')
    if (path !== undefined) {
      return `carries management traffic: the route to ${coordinator} is ${path}`
    }
  }

  const exits = links.routes.filter(({ prefixLength }) => prefixLength === 0)
  const [exit] = exits
  if (exit === undefined || !exits.every((route) => users.has(route.link))) return undefined
  return `is this node's only uplink: the default route is ${users.get(exit.link)}`
}

/** Who has a link already, in words. */
function ownerOf(
  link: string,
  { master }: NodeLinks,
  bridges: readonly SwitchBridge[],
): string | undefined {
  for (const bridge of bridges) {
    const port = bridge.ports.find(
      ({ links, name }) => name === link || links.some((each) => each.name === link),
    )
    if (port === undefined) continue

    const bond = port.name === link ? '' : `bond ${port.name} of `
    return `${bond}bridge ${bridge.name}${bridge.uid === undefined ? ', which Keelson does not manage' : ''}`
  }

  const above = master.get(link)

  // The kernel's name for all bridges of Open vSwitch, which it leaves only after a moment.
  return above === undefined || above === 'ovs-system' ? undefined : `${above} of the kernel`
}

/** A link and all that stands on it, each with the way down to it: "br0 → bond0 → eth0". */
function pathsUp(
  link: string,
  { lower }: NodeLinks,
  bridges: readonly SwitchBridge[],
): ReadonlyMap<string, string> {
  const paths = new Map([[link, link]])
  // Entries that are added while it runs are visited too.
  for (const [below, path] of paths) {
    const kernels = [...lower].filter(([, names]) => names.includes(below)).map(([name]) => name)
    const switches = bridges.flatMap(({ ports }) => {
      const own = ports.flatMap((port) => port.links)
      const isIn = own.some(({ isInternal, name }) => name === below && !isInternal)
      return isIn ? own.filter(({ isInternal }) => isInternal).map(({ name }) => name) : []
    })

    for (const above of [...kernels, ...switches]) {
      if (!paths.has(above)) paths.set(above, `${above} → ${path}`)
    }
  }

  return paths
}

/** The route that the kernel takes: the most exact one, of these the one with the lowest metric. */
function routeTo(address: string, routes: readonly Route[]): Route | undefined {
  const family = isIPv6(address) ? 'ipv6' : 'ipv4'
  const fitting = routes.filter((route) => {
    if (isIPv6(route.address) !== isIPv6(address)) return false

    const list = new BlockList()
    list.addSubnet(route.address, route.prefixLength, family)
    return list.check(address, family)
  })

  return fitting.sort((a, b) => b.prefixLength - a.prefixLength || a.metric - b.metric)[0]
}
