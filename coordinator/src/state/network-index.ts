/**
 * Indexes the port keys and addresses in use in each network, with their owners. It is updated with
 * VMs and routers, so allocating a port reads only its own network.
 */

import {
  type FloatingIp,
  type LoadBalancer,
  type Network,
  type Node,
  type Router,
  sameData,
  type VirtualMachine,
  type VirtualMachineInterfaceStatus,
} from '@keelson/shared/model'
import { createOverlayMap, type MapLike } from './overlay-map.ts'
import type { Write } from './records.ts'
import type { ClosedDirections, VmRecord } from './vm-record.ts'

/** An interface of a VM in a network of ours. */
export interface Port {
  /** Unique in the cluster, and stable as long as the VM has the interface. */
  readonly id: string
  readonly machine: string
  /** The VM's labels, which security groups select by. */
  readonly labels: Readonly<Record<string, string>>
  /** What is closed while no security group selects the VM. */
  readonly closed?: ClosedDirections | undefined
  /** The VM's tenant; empty for the administrator's VMs. */
  readonly tenant: string
  readonly interface: string
  /** Unique in the network. */
  readonly key: number
  readonly macAddress: string
  readonly ipAddresses: readonly string[]
  /** Empty while the VM is unplaced. */
  readonly node: string
  /** Where it is on its way to; empty unless it migrates. */
  readonly targetNode: string
  /** Whether the VM is running, as far as is known. */
  readonly isUp: boolean
  /** The interface's own bandwidth limit. */
  readonly limitBitsPerSecond?: number | undefined
}

/** The ports and addresses of one network. It stays the same object until they change. */
export interface NetworkAllocations {
  /** VM ports, by key. */
  readonly ports: ReadonlyMap<number, Port>
  /** Numbers that are taken. */
  readonly keys: ReadonlySet<number>
  /** Addresses that are taken. */
  readonly addresses: ReadonlySet<string>
  /** Its reserved floating IPs that are assigned: addresses by VM. */
  readonly floatingIps: ReadonlyMap<string, string>
  /** The nodes and migration targets of its VMs, sorted. */
  readonly nodes: readonly string[]
  /** Name of the router that it is in; empty for none. */
  readonly router: string
}

/** Read access to the index. */
export interface NetworkIndex {
  of(network: string): NetworkAllocations
  /** Whether an interface in any network has that hardware address. */
  hasMac(macAddress: string): boolean
  /** Names of the VMs that have it, also on links of nodes. Older stores can have several. */
  vmsWithMac(macAddress: string): readonly string[]
}

/** The index with its one writer. */
export interface WritableNetworkIndex extends NetworkIndex {
  /** Puts the write in, in place of what its record had before. */
  replace(write: Write): void
  /** An index that begins as this one, which must not change meanwhile. */
  forTrial(): WritableNetworkIndex
}

/** An allocation in a network. */
interface Seat {
  readonly network: string
  readonly addresses: readonly string[]
  readonly key?: number
  readonly port?: Port
  /** The VM that a floating IP is assigned to. */
  readonly target?: string
  /** The router that routes for the network, if this is its seat. */
  readonly router?: string
}

interface BalancerSeat extends Pick<LoadBalancer, 'status'> {
  /** Network that its address is in. */
  readonly place: string
}

interface RouterSeats extends Router {
  /** Its numbers in its networks. */
  readonly ports: Readonly<Record<string, number>>
  readonly probes?: Readonly<Record<string, readonly string[]>>
}

interface NetworkSeats extends Pick<Network, 'meta'> {
  readonly speakerAddresses?: Readonly<Record<string, readonly string[]>>
}

const NOTHING: NetworkAllocations = {
  ports: new Map(),
  keys: new Set(),
  addresses: new Set(),
  floatingIps: new Map(),
  nodes: [],
  router: '',
}

/** Address that tunnels to a node end at; empty if none is known. */
export function tunnelAddressOf(node: Node | undefined): string {
  return node?.status.replication?.address ?? node?.status.address ?? ''
}

/** Interfaces on networks defined only on the nodes have no allocation. */
function seatsOfVm({ closed, meta, spec, status }: VmRecord): readonly Seat[] {
  const { engine, node, phase, targetNode } = status
  // A VM without an engine is run externally, and is assumed to have started.
  const isUp = phase === 'Running' || phase === 'Migrating' || (phase === 'Starting' && !engine)
  const { labels, name: machine, tenant = '', uid } = meta
  const portOf = (
    { ipAddresses, macAddress, name }: VirtualMachineInterfaceStatus,
    key: number,
  ) => ({
    id: `${uid}-${name}`,
    machine,
    labels,
    closed,
    tenant,
    interface: name,
    key,
    macAddress,
    ipAddresses,
    node,
    targetNode,
    isUp,
    limitBitsPerSecond: spec.interfaces.find((one) => one.name === name)?.limitBitsPerSecond,
  })

  return status.interfaces.flatMap(({ portKey: key, ...one }) =>
    key === undefined
      ? []
      : { network: one.network, addresses: one.ipAddresses, key, port: portOf(one, key) },
  )
}

function seatsOfRouter({ meta, ports, probes, spec, status }: RouterSeats): readonly Seat[] {
  const { exitAddress, exitIpv6Address, floatingAddresses } = status
  const outside = [exitAddress, ...floatingAddresses.map(({ address }) => address)]
  if (exitIpv6Address !== undefined) outside.push(exitIpv6Address)
  return [
    ...Object.entries(ports).map(([network, key]) => ({
      network,
      key,
      addresses: probes?.[network] ?? [],
      router: meta.name,
    })),
    ...(spec.exit && exitAddress !== ''
      ? [{ network: spec.exit.network, addresses: outside }]
      : []),
  ]
}

function seatsOfBalancer({ place, status }: BalancerSeat): readonly Seat[] {
  return [{ network: place, addresses: [status.address] }]
}

function seatsOfFloatingIp({ spec, status }: FloatingIp): readonly Seat[] {
  return [{ network: spec.network, addresses: [status.address], target: spec.virtualMachine }]
}

function seatsOfSpeakers({ meta, speakerAddresses = {} }: NetworkSeats): readonly Seat[] {
  return Object.values(speakerAddresses).map((addresses) => ({ network: meta.name, addresses }))
}

const SEATS = {
  network: seatsOfSpeakers,

  floatingIp: seatsOfFloatingIp,
  loadBalancer: seatsOfBalancer,
  router: seatsOfRouter,
  virtualMachine: seatsOfVm,
} as const

type Seated = keyof typeof SEATS

/** The record kinds that have allocations in networks. */
export const NETWORK_MEMBER_KINDS = Object.keys(SEATS) as readonly Seated[]

const isSeated = (kind: Write['kind']): kind is Seated => kind in SEATS

/** Who sits where. */
interface Seating {
  readonly networks: MapLike<string, Set<Seat>>
  readonly macAddresses: MapLike<string, readonly string[]>
  /** MAC addresses by VM. */
  readonly macsOfVms: MapLike<string, readonly string[]>
  /** What each record has: the very objects, to be found again. */
  readonly seats: MapLike<string, readonly Seat[]>
}

/** An empty index. */
export function createNetworkIndex(): WritableNetworkIndex {
  return indexOver(undefined)
}

function indexOver(below: Seating | undefined): WritableNetworkIndex {
  const networks = createOverlayMap(below?.networks, (own) => new Set(own))
  const macAddresses = createOverlayMap(below?.macAddresses)
  const macsOfVms = createOverlayMap(below?.macsOfVms)
  const seats = createOverlayMap(below?.seats)
  const kept = new Map<string, NetworkAllocations>()

  function take(seat: Seat): void {
    networks.set(seat.network, (networks.get(seat.network) ?? new Set()).add(seat))
  }

  function release(seat: Seat): void {
    const others = networks.get(seat.network)
    others?.delete(seat)
    if (others?.size === 0) networks.delete(seat.network)
  }

  const vmsWithMac = (mac: string): readonly string[] => macAddresses.get(mac) ?? []

  function indexMacs(name: string, vm: VirtualMachine | undefined): void {
    for (const mac of macsOfVms.get(name) ?? []) {
      const others = vmsWithMac(mac).filter((other) => other !== name)
      if (others.length > 0) macAddresses.set(mac, others)
      else macAddresses.delete(mac)
    }

    const macs = vm?.status.interfaces.flatMap(({ macAddress }) => macAddress || []) ?? []
    for (const mac of macs) macAddresses.set(mac, [...vmsWithMac(mac), name])
    if (macs.length > 0) macsOfVms.set(name, macs)
    else macsOfVms.delete(name)
  }

  return {
    vmsWithMac,
    of(network) {
      const known = kept.get(network)
      if (known) return known

      const own = networks.get(network)
      const plugged = own ? addedUp([...own]) : NOTHING
      if (own) kept.set(network, plugged)
      return plugged
    },
    hasMac: (macAddress) => macAddresses.has(macAddress),
    forTrial: () => indexOver({ networks, macAddresses, macsOfVms, seats }),
    replace({ id, kind, value }) {
      if (kind === 'virtualMachine') indexMacs(id, value)
      if (!isSeated(kind)) return

      const key = `${kind}/${id}`
      const was = seats.get(key) ?? []
      const is = value === undefined ? [] : SEATS[kind](value as never)
      // VM records are written on every engine report, but their ports rarely change.
      if (sameData(was, is)) return

      for (const seat of was) release(seat)
      for (const seat of is) take(seat)
      if (is.length > 0) seats.set(key, is)
      else seats.delete(key)

      for (const { network } of [...was, ...is]) kept.delete(network)
    },
  }
}

function addedUp(seats: readonly Seat[]): NetworkAllocations {
  // Sorted, so that desired states do not depend on the order in which records were loaded.
  const ports = seats.flatMap(({ port }) => port ?? []).sort((a, b) => a.key - b.key)
  const nodes = ports.flatMap(({ node, targetNode }) => [node, targetNode])
  return {
    ports: new Map(ports.map((port) => [port.key, port])),
    keys: new Set(seats.flatMap(({ key }) => key ?? [])),
    addresses: new Set(seats.flatMap(({ addresses }) => addresses)),
    floatingIps: new Map(
      seats.flatMap(({ addresses, target }) => (target ? [[target, addresses[0]!]] : [])),
    ),
    nodes: [...new Set(nodes)].filter((node) => node !== '').sort(),
    router: seats.find(({ router }) => router !== undefined)?.router ?? '',
  }
}
