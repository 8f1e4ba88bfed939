/**
 * Writes remote chassis, their tunnel endpoints and their port bindings to the OVN southbound
 * database. OVN before 23.06 does not derive those bindings itself.
 */
import {
  decodeSet,
  decodeStringMap,
  mapOf,
  namedUuidRef,
  type Operation,
  type OvsTables,
  setOf,
  UID_KEY,
  uuidCondition,
  uuidRef,
} from '../ovsdb/index.ts'
import { chassisOf } from './chassis.ts'
import type { DesiredNetworking } from './desired-state.ts'
import { gatewayTransitPortName } from './northbound/index.ts'

/** Name of the database. */
export const SOUTHBOUND = 'OVN_Southbound'
/** What has to be known of it. */
export const SOUTHBOUND_COLUMNS = {
  Chassis: ['name', 'encaps', 'other_config', 'external_ids'],
  Encap: ['ip'],
  Port_Binding: ['logical_port', 'type', 'chassis', 'additional_chassis', 'up'],
  Service_Monitor: ['logical_port', 'ip', 'port', 'status'],
} as const

/** Not the standard port, which another OVN instance on the node may use. */
export const GENEVE_PORT = '6091'
/** The type of a port on another node. */
const REMOTE = 'remote'

/** A tunnel endpoint on another node. */
interface TunnelEnd {
  readonly node: string
  readonly tunnelAddress: string
}

/** A port that is bound to other nodes. */
export interface RemotePort {
  readonly uid: string
  /** The UID of its network or router. */
  readonly owner: string
  /** The port's node; absent if the port is local. */
  readonly main?: TunnelEnd
  /** Where its guest is on its way to, or comes from: both get its packets until it has arrived. */
  readonly also?: TunnelEnd
}

/** All ports on other nodes, except on physical networks, where normal switching finds them. */
export function remotePorts(
  { networks, routers }: DesiredNetworking,
  here: string,
): readonly RemotePort[] {
  const guests = networks
    .filter(({ spec }) => spec.physical === undefined)
    .flatMap(({ ports }) => ports)
    .map(({ spec, uid }) => ({
      uid,
      owner: spec.network,
      ends: [spec, ...(spec.next ? [spec.next] : [])],
    }))

  const exits = routers.flatMap(({ spec: { exit }, uid }) =>
    exit ? [{ uid: gatewayTransitPortName(uid), owner: uid, ends: [exit] }] : [],
  )

  return [...guests, ...exits].flatMap(({ ends, owner, uid }): RemotePort[] => {
    const others = ends.filter((end) => end.node !== here && end.tunnelAddress !== '')
    const isHere = ends.some(({ node }) => node === here)
    const [main, also] = isHere ? [undefined, others[0]] : others
    return main || also ? [{ uid, owner, ...(main && { main }), ...(also && { also }) }] : []
  })
}

/** What has to change so that these ports are reached, as far as they are in scope. */
export function southboundChanges(
  tables: OvsTables,
  ports: readonly RemotePort[],
  isInScope: (owner: string | undefined) => boolean,
): readonly Operation[] {
  const allEnds = tunnelEnds(ports)
  const ends = tunnelEnds(ports.filter(({ owner }) => isInScope(owner)))

  const names = new Map([...ends.keys()].map((chassis, index) => [chassis, `host${index}`]))
  const known = remoteNodes(tables)

  const linkTo = (chassis: string) => {
    const uuid = known.get(chassis)
    return uuid === undefined ? namedUuidRef(names.get(chassis)!) : uuidRef(uuid)
  }

  const nodes = [...ends].flatMap(([chassis, ip]) => {
    const uuid = known.get(chassis)
    const isSame = uuid !== undefined && endOf(tables, uuid) === ip
    return isSame ? [] : tunnelTo(chassis, ip, names.get(chassis)!, uuid)
  })

  const bindings = [...(tables.get('Port_Binding') ?? [])].map(([uuid, row]) => {
    const [place] = decodeSet(row.chassis)
    const [second] = decodeSet(row.additional_chassis)
    return { uuid, port: String(row.logical_port), type: row.type, place, second }
  })

  const desiredPorts = new Map(ports.map((port) => [port.uid, port]))
  const places = new Set<unknown>(known.values())
  const changes = bindings.flatMap(({ place, port, second, type, uuid }) => {
    const { also, main, owner } = desiredPorts.get(port) ?? {}
    if (!isInScope(owner)) return []

    const row: Record<string, unknown> = {}
    if (main) {
      const chassis = chassisOf(main.node)
      // One that was here until now is still called ours; OVN itself takes a moment to notice.
      if (type !== REMOTE || !place || place !== known.get(chassis)) {
        Object.assign(row, { type: REMOTE, chassis: linkTo(chassis) })
      }
    }
    // Until something is plugged in here OVN would go on looking for it where it was.
    else if (type === '' && places.has(place)) {
      row.chassis = setOf([])
    }

    const next = also && chassisOf(also.node)
    if (next === undefined ? places.has(second) : !second || second !== known.get(next)) {
      row.additional_chassis = setOf(next === undefined ? [] : [linkTo(next)])
    }

    if (Object.keys(row).length === 0) return []
    return [{ op: 'update', table: 'Port_Binding', where: [uuidCondition(uuid)], row }]
  })

  // Networks missing from the desired state also have remote ports.
  const used = new Set(bindings.flatMap(({ place, second }) => [place, second]))
  // No two nodes can have the same address, so a node makes way for the one that got its address.
  const addresses = new Set<unknown>(ends.values())
  const leaving = [...known].filter(
    ([chassis, uuid]) =>
      !allEnds.has(chassis) && (!used.has(uuid) || addresses.has(endOf(tables, uuid))),
  )

  return [
    ...nodes,
    ...leaving.map(([, uuid]) => ({
      op: 'delete',
      table: 'Chassis',
      where: [uuidCondition(uuid)],
    })),
    ...changes,
  ]
}

/** The ports whose bindings OVN itself has yet to write. */
export function unboundPorts(
  tables: OvsTables,
  ports: readonly RemotePort[],
): readonly RemotePort[] {
  const bindings = [...(tables.get('Port_Binding')?.values() ?? [])]
  const there = new Set(bindings.map(({ logical_port }) => logical_port))
  return ports.filter(({ uid }) => !there.has(uid))
}

/** The tunnel addresses of the ports' nodes, by chassis. */
function tunnelEnds(ports: readonly RemotePort[]): ReadonlyMap<string, string> {
  const ends = ports.flatMap(({ also, main }) => [main ?? [], also ?? []].flat())
  return new Map(ends.map(({ node, tunnelAddress }) => [chassisOf(node), tunnelAddress]))
}

/** Chassis rows of other nodes, by name. Only the agent writes them. */
function remoteNodes(tables: OvsTables): ReadonlyMap<string, string> {
  const rows = [...(tables.get('Chassis') ?? [])]
  const ours = rows.filter(([, row]) => decodeStringMap(row.external_ids).has(UID_KEY))
  return new Map(ours.map(([uuid, row]) => [String(row.name), uuid]))
}

/** The tunnel endpoint of a node. */
function endOf(tables: OvsTables, node: string): unknown {
  const [end] = decodeSet(tables.get('Chassis')?.get(node)?.encaps)
  return tables.get('Encap')?.get(String(end))?.ip
}

/**
 * Sets a node's tunnel endpoint; creates the row `name` if the node has no row and so no `uuid`.
 */
function tunnelTo(
  chassis: string,
  ip: string,
  name: string,
  uuid: string | undefined,
): readonly Operation[] {
  const encaps = namedUuidRef(`${name}_end`)
  const options = mapOf({ csum: 'true', dst_port: GENEVE_PORT })
  const end = { type: 'geneve', ip, chassis_name: chassis, options }
  const marks = mapOf({ [UID_KEY]: chassis })
  const node = { name: chassis, encaps, other_config: mapOf({ 'is-remote': 'true' }) }
  const table = 'Chassis'
  return [
    { op: 'insert', table: 'Encap', 'uuid-name': `${name}_end`, row: end },
    uuid === undefined
      ? { op: 'insert', table, 'uuid-name': name, row: { ...node, external_ids: marks } }
      : { op: 'update', table, where: [uuidCondition(uuid)], row: { encaps } },
  ]
}

/** Whether ovn-controller on `node` has registered its chassis. */
export function hasChassis(tables: OvsTables, node: string): boolean {
  return [...(tables.get('Chassis')?.values() ?? [])].some(({ name }) => name === chassisOf(node))
}

/** Ports that OVN has bound to interfaces on this node. */
export function pluggedPorts(tables: OvsTables): ReadonlySet<string> {
  const rows = [...(tables.get('Port_Binding')?.values() ?? [])]
  const plugged = rows.filter(({ type, up }) => type === '' && decodeSet(up)[0] === true)
  return new Set(plugged.map((row) => String(row.logical_port)))
}
