/**
 * What has to be said in OVN's southbound database: the other hosts with the ends of their tunnels,
 * and which ports they have. Versions before 23.06 do not find the latter out by themselves.
 */
import {
  isRow,
  mapOf,
  membersOf,
  newRow,
  type Operation,
  type OvsTables,
  rowOf,
  setOf,
  textsByKey,
  UID_KEY,
} from '../ovsdb/index.ts'
import { chassisOf } from './chassis.ts'
import type { Wanted } from './desired-state.ts'
import { exitPortOf } from './northbound/index.ts'

/** Name of the database. */
export const SOUTHBOUND = 'OVN_Southbound'
/** What has to be known of it. */
export const SOUTHBOUND_COLUMNS = {
  Chassis: ['name', 'encaps', 'other_config', 'external_ids'],
  Encap: ['ip'],
  Port_Binding: ['logical_port', 'type', 'chassis', 'additional_chassis', 'up'],
  Service_Monitor: ['logical_port', 'ip', 'port', 'status'],
} as const

/** Not the usual one, which another OVN on the same host may have. */
export const GENEVE_PORT = '6091'
/** Type of a port on another host. */
const REMOTE = 'remote'

/** The difference to what there is. */
export interface SouthboundChanges {
  readonly operations: readonly Operation[]
  /** Nothing is missing that OVN itself has yet to write. */
  readonly isWhole: boolean
}

/** Another host, where a tunnel leads. */
interface TunnelEnd {
  readonly node: string
  readonly tunnelAddress: string
}

/** A port with a place on other hosts. */
export interface RemotePort {
  readonly uid: string
  /** The host that has it; absent if it is here. */
  readonly main?: TunnelEnd
  /** Where its guest is on its way to, or comes from: both get its packets until it has arrived. */
  readonly also?: TunnelEnd
}

/** All ports on other hosts. On a wire they are found as anybody is there. */
export function remotePorts({ networks, routers }: Wanted, here: string): readonly RemotePort[] {
  const guests = networks
    .filter(({ spec }) => spec.physical === undefined)
    .flatMap(({ ports }) => ports)
    .map(({ spec, uid }) => ({ uid, ends: [spec, ...(spec.next ? [spec.next] : [])] }))
  const exits = routers.flatMap(({ spec: { exit }, uid }) =>
    exit ? [{ uid: exitPortOf(uid), ends: [exit] }] : [],
  )
  return [...guests, ...exits].flatMap(({ ends, uid }): RemotePort[] => {
    const others = ends.filter((end) => end.node !== here && end.tunnelAddress !== '')
    const isHere = ends.some(({ node }) => node === here)
    const [main, also] = isHere ? [undefined, others[0]] : others
    return main || also ? [{ uid, ...(main && { main }), ...(also && { also }) }] : []
  })
}

/** What has to change so that these ports are reached. */
export function southboundChanges(
  tables: OvsTables,
  ports: readonly RemotePort[],
): SouthboundChanges {
  const ends = new Map(
    ports
      .flatMap(({ also, main }) => [main ?? [], also ?? []].flat())
      .map(({ node, tunnelAddress }) => [chassisOf(node), tunnelAddress]),
  )
  const names = new Map([...ends.keys()].map((chassis, index) => [chassis, `host${index}`]))
  const known = remoteHosts(tables)
  const linkTo = (chassis: string) => {
    const uuid = known.get(chassis)
    return uuid === undefined ? newRow(names.get(chassis)!) : rowOf(uuid)
  }
  const hosts = [...ends].flatMap(([chassis, ip]) => {
    const uuid = known.get(chassis)
    const isSame = uuid !== undefined && endOf(tables, uuid) === ip
    return isSame ? [] : tunnelTo(chassis, ip, names.get(chassis)!, uuid)
  })

  const bindings = [...(tables.get('Port_Binding') ?? [])].map(([uuid, row]) => {
    const [place] = membersOf(row.chassis)
    const [second] = membersOf(row.additional_chassis)
    return { uuid, port: String(row.logical_port), type: row.type, place, second }
  })
  const wishes = new Map(ports.map((port) => [port.uid, port]))
  const places = new Set<unknown>(known.values())
  const changes = bindings.flatMap(({ place, port, second, type, uuid }) => {
    const { also, main } = wishes.get(port) ?? {}
    const row: Record<string, unknown> = {}
    if (main) {
      const chassis = chassisOf(main.node)
      // One that was here until now is still called ours; OVN itself takes a moment to notice.
      if (type !== REMOTE || !place || place !== known.get(chassis))
        Object.assign(row, { type: REMOTE, chassis: linkTo(chassis) })
    }
    // Until something is plugged in here OVN would go on looking for it where it was.
    else if (type === '' && places.has(place)) row.chassis = setOf([])
    const next = also && chassisOf(also.node)
    if (next === undefined ? places.has(second) : !second || second !== known.get(next))
      row.additional_chassis = setOf(next === undefined ? [] : [linkTo(next)])
    if (Object.keys(row).length === 0) return []
    return [{ op: 'update', table: 'Port_Binding', where: [isRow(uuid)], row }]
  })
  // Networks that nobody names have their ports elsewhere, too.
  const used = new Set(bindings.flatMap(({ place, second }) => [place, second]))
  const leaving = [...known].filter(([chassis, uuid]) => !ends.has(chassis) && !used.has(uuid))
  const there = new Set(bindings.map(({ port }) => port))
  return {
    operations: [
      ...hosts,
      ...leaving.map(([, uuid]) => ({ op: 'delete', table: 'Chassis', where: [isRow(uuid)] })),
      ...changes,
    ],
    isWhole: ports.every(({ uid }) => there.has(uid)),
  }
}

/** Rows of other hosts, which only we write, by their names. */
function remoteHosts(tables: OvsTables): ReadonlyMap<string, string> {
  const rows = [...(tables.get('Chassis') ?? [])]
  const ours = rows.filter(([, row]) => textsByKey(row.external_ids).has(UID_KEY))
  return new Map(ours.map(([uuid, row]) => [String(row.name), uuid]))
}

/** Where the tunnel to a host ends. */
function endOf(tables: OvsTables, host: string): unknown {
  const [end] = membersOf(tables.get('Chassis')?.get(host)?.encaps)
  return tables.get('Encap')?.get(String(end))?.ip
}

/** Gives a host this end; the row `name` is made for one that has none, and no `uuid`. */
function tunnelTo(
  chassis: string,
  ip: string,
  name: string,
  uuid: string | undefined,
): readonly Operation[] {
  const encaps = newRow(`${name}_end`)
  const options = mapOf({ csum: 'true', dst_port: GENEVE_PORT })
  const end = { type: 'geneve', ip, chassis_name: chassis, options }
  const marks = mapOf({ [UID_KEY]: chassis })
  const host = { name: chassis, encaps, other_config: mapOf({ 'is-remote': 'true' }) }
  const table = 'Chassis'
  return [
    { op: 'insert', table: 'Encap', 'uuid-name': `${name}_end`, row: end },
    uuid === undefined
      ? { op: 'insert', table, 'uuid-name': name, row: { ...host, external_ids: marks } }
      : { op: 'update', table, where: [isRow(uuid)], row: { encaps } },
  ]
}

/** Whether the controller of the host `node` has introduced itself. */
export function hasChassis(tables: OvsTables, node: string): boolean {
  return [...(tables.get('Chassis')?.values() ?? [])].some(({ name }) => name === chassisOf(node))
}

/** Ports that OVN has bound to what is plugged in on this host. */
export function pluggedPorts(tables: OvsTables): ReadonlySet<string> {
  const rows = [...(tables.get('Port_Binding')?.values() ?? [])]
  const plugged = rows.filter(({ type, up }) => type === '' && membersOf(up)[0] === true)
  return new Set(plugged.map((row) => String(row.logical_port)))
}
