/** Reads bridges, their ports and their ownership from the Open vSwitch database. */
import { decodeSet, decodeStringMap, type OvsRow, type OvsTables, UID_KEY } from '../ovsdb/index.ts'

/** Name of the database. */
export const OVS_DATABASE = 'Open_vSwitch'
/** What has to be known of it. Statistics are not: they would be pushed every few seconds. */
export const MONITORED_COLUMNS = {
  Open_vSwitch: ['ovs_version'],
  Bridge: ['name', 'datapath_type', 'ports', 'external_ids'],
  Port: ['name', 'interfaces', 'external_ids', 'tag', 'bond_mode', 'lacp'],
  Interface: [
    'name',
    'type',
    'ofport',
    'error',
    'admin_state',
    'link_state',
    'link_speed',
    'lacp_current',
    'mtu',
    'mtu_request',
  ],
} as const
/**
 * The port tag that lists the settings from the desired state. Other settings may belong to other
 * tools.
 */
export const MANAGED_SETTINGS_KEY = 'keelson-asked'

/** A link in a port: a port with several is a bond. */
export interface SwitchLink {
  /** UUID of its row. */
  readonly row: string
  readonly name: string
  /** The switch itself makes it. */
  readonly isInternal: boolean
  /** Undefined until the daemon has looked at it; -1 if it could not be taken in. */
  readonly number: number | undefined
  readonly error: string | undefined
  /** It is switched off. */
  readonly isDown: boolean
  /** Something answers at the other end of the cable. */
  readonly hasCarrier: boolean
  /** Bits per second; undefined if the driver does not know. */
  readonly speedBps: number | undefined
  /** The switch at the other end has agreed to have it in a bond; undefined without LACP. */
  readonly isAgreed: boolean | undefined
  readonly mtuBytes: number | undefined
  readonly wantedMtuBytes: number | undefined
}

/** A port of a bridge. */
export interface SwitchPort {
  /** UUID of its row. */
  readonly row: string
  readonly name: string
  /** Item that it was made for; undefined if it is not ours. */
  readonly uid: string | undefined
  readonly links: readonly SwitchLink[]
  /** The database value, such as "balance-slb"; undefined if unset. */
  readonly bondMode: string | undefined
  /** The database value, such as "active"; undefined if unset. */
  readonly lacp: string | undefined
  readonly vlanId: number | undefined
  /** Value of the mark `MANAGED_SETTINGS_KEY`. */
  readonly asked: string
}

/** A bridge, ours or not. */
export interface SwitchBridge {
  /** UUID of its row. */
  readonly row: string
  readonly name: string
  /** As in the database: "" and "system" are the kernel's. */
  readonly datapathType: string
  /** Item that it was made for; undefined if it is not ours. */
  readonly uid: string | undefined
  readonly ports: readonly SwitchPort[]
}

/** Every bridge in the database. */
export function readSwitch(tables: OvsTables): readonly SwitchBridge[] {
  const rows = (
    table: keyof typeof MONITORED_COLUMNS,
    ids: unknown,
  ): readonly (readonly [string, OvsRow])[] =>
    decodeSet(ids).flatMap((id) => {
      const row = tables.get(table)?.get(String(id))
      return row === undefined ? [] : [[String(id), row]]
    })

  return [...(tables.get('Bridge') ?? [])].map(([row, bridge]) => ({
    row,
    name: String(bridge.name),
    datapathType: String(bridge.datapath_type ?? ''),
    uid: decodeStringMap(bridge.external_ids).get(UID_KEY),
    ports: rows('Port', bridge.ports).map(([id, port]) => ({
      ...readPort(id, port),
      links: rows('Interface', port.interfaces).map((link) => readLink(link, bridge.name)),
    })),
  }))
}

function readPort(row: string, port: OvsRow): Omit<SwitchPort, 'links'> {
  const marks = decodeStringMap(port.external_ids)
  return {
    row,
    name: String(port.name),
    uid: marks.get(UID_KEY),
    bondMode: only(port.bond_mode),
    lacp: only(port.lacp),
    vlanId: only(port.tag),
    asked: marks.get(MANAGED_SETTINGS_KEY) ?? '',
  }
}

function readLink([row, link]: readonly [string, OvsRow], bridge: unknown): SwitchLink {
  return {
    row,
    name: String(link.name),
    isInternal: link.type === 'internal' || link.name === bridge,
    number: only(link.ofport),
    error: only(link.error),
    isDown: only(link.admin_state) === 'down',
    hasCarrier: only(link.link_state) === 'up',
    speedBps: only<number>(link.link_speed) || undefined,
    isAgreed: only(link.lacp_current),
    mtuBytes: only(link.mtu),
    wantedMtuBytes: only(link.mtu_request),
  }
}

/** The value of a column that has one or none; the schema says of which type. */
function only<T>(column: unknown): T | undefined {
  return decodeSet(column)[0] as T | undefined
}
