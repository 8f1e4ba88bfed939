/**
 * Configures Open vSwitch for Keelson's OVN: the integration bridge and the ovn-controller
 * settings. Keys end in the chassis name, so another OVN instance can share the switch.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { sameData } from '@keelson/shared/model'
import {
  assertNoRow,
  CLUSTER_KEY,
  decodeSet,
  decodeStringMap,
  type Mutation,
  mapOf,
  mutateOperation,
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

/** Name of the database. */
export const SWITCH_DATABASE = 'Open_vSwitch'
/** What has to be known of it. */
export const SWITCH_COLUMNS = {
  Open_vSwitch: ['external_ids'],
  Bridge: ['name', 'ports', 'external_ids'],
  Port: ['name'],
} as const

/** The bridge that guests are plugged into. */
const BRIDGE = 'br-keelson'
/** Names that OVN gives to ports between it and others. */
const PATCH = new RegExp(`^patch-(${BRIDGE}-to-.*|.*-to-${BRIDGE})$`)
/** A controller without tunnels needs one all the same. */
const NO_ADDRESS = '127.0.0.1'

/** Identifies the OVN instance that uses the switch. */
export interface ChassisConfig {
  /** The node's name. */
  readonly node: string
  readonly clusterId: string
  /** Directory of our daemons, by which we know what is ours: no two agents share it. */
  readonly directory: string
  /** As Open vSwitch calls it: "system" for the kernel's, "netdev" for its own. */
  readonly datapath: string
}

/** What may be on a wire. */
type Wires = Pick<DesiredNetworking, 'networks' | 'routers'>

/** Every setting that we make. */
const SETTINGS = [
  'ovn-remote',
  'ovn-bridge',
  'ovn-bridge-datapath-type',
  'ovn-bridge-mappings',
  'ovn-encap-type',
  'ovn-encap-ip',
  'ovn-is-interconn',
  'ovn-monitor-all',
  'ct-zone-range',
] as const

type Setting = (typeof SETTINGS)[number]

/**
 * The operations that create the bridge and settings. Throws FAILED_PRECONDITION for an unmanaged
 * bridge of that name, or for another OVN instance unless sharing is allowed.
 */
export function planSwitchSetup(
  tables: OvsTables,
  user: ChassisConfig,
  wanted: Wires,
): readonly Operation[] {
  const bridge = findBridge(tables)
  if (bridge && bridge.owner !== user.directory) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `bridge ${BRIDGE} already exists and is not managed by Keelson`,
    )
  }

  // Who has a bridge here already goes on.
  const other = bridge ? undefined : otherOvn(tables)
  if (other !== undefined && !wanted.networks.some(({ spec }) => spec.sharesSwitch)) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `another OVN installation controls this Open vSwitch: ${other}`,
    )
  }

  return [
    ...changeSettings(settingsIn(tables, user), settingsOf(user, wanted)),
    ...(bridge ? [] : makeBridge(user)),
  ]
}

/** The operations that remove the bridge and settings. A bridge that still has VM ports stays. */
export function planSwitchCleanup(tables: OvsTables, user: ChassisConfig): readonly Operation[] {
  const bridge = findBridge(tables)
  if (bridge && bridge.owner !== user.directory) return changeSettings(settingsIn(tables, user), {})

  const patches = findPatches(tables)

  // One port is its own.
  const isFree = bridge && bridge.ports.filter((port) => !patches.has(port)).length <= 1
  return [
    ...changeSettings(settingsIn(tables, user), {}),
    ...unplug(tables, patches),
    ...(isFree ? [changeSwitch([['bridges', 'delete', uuidRef(bridge.uuid)]])] : []),
  ]
}

function changeSettings(
  there: Readonly<Record<string, string>>,
  wanted: Readonly<Record<string, string>>,
): readonly Operation[] {
  if (sameData(there, wanted)) return []

  // What has another value has to go before it can be inserted.
  return [
    changeSwitch([
      ['external_ids', 'delete', setOf(Object.keys(there))],
      ['external_ids', 'insert', mapOf(wanted)],
    ]),
  ]
}

function settingsOf(
  { datapath, directory, node }: ChassisConfig,
  wanted: Wires,
): Readonly<Record<string, string>> {
  const wires = [...new Set(wiresOf(wanted, node).map(({ bridge }) => bridge))].toSorted()
  const ends = wanted.networks.flatMap(({ spec }) => spec.tunnelAddress || [])
  const settings: Partial<Record<Setting, string>> = {
    'ovn-remote': `unix:${directory}/sb.sock`,
    'ovn-bridge': BRIDGE,
    'ovn-bridge-datapath-type': datapath,
    'ovn-encap-type': 'geneve',
    'ovn-encap-ip': ends.toSorted()[0] ?? NO_ADDRESS,
    // Without this, OVN creates no tunnels to nodes that it did not discover itself.
    'ovn-is-interconn': 'true',
    // Everything in the database is relevant to this node.
    'ovn-monitor-all': 'true',
    // Connections are not to be mixed with those of another OVN, which begins at 1.
    'ct-zone-range': '30000-60000',
    ...(wires.length > 0 && {
      'ovn-bridge-mappings': wires.map((name) => `${name}:${name}`).join(),
    }),
  }

  return Object.fromEntries(
    Object.entries(settings).map(([key, value]) => [`${key}-${chassisOf(node)}`, value]),
  )
}

/** This node's attachments to physical networks, each with its bridge. */
function wiresOf({ networks, routers }: Wires, node: string) {
  const exits = routers.filter(({ spec }) => spec.exit?.node === node)
  return [
    ...networks.map(({ spec, uid }) => ({ uid, bridge: spec.physical?.bridge })),
    ...exits.map(({ spec, uid }) => ({ uid, bridge: spec.exit?.physical.bridge })),
  ].flatMap(({ bridge, uid }) => (bridge === undefined ? [] : [{ uid, bridge }]))
}

/** Bridges that networks and routers want to use and that are not there, by their uids. */
export function missingBridges(
  tables: OvsTables,
  wanted: Wires,
  node: string,
): ReadonlyMap<string, string> {
  const there = new Set([...(tables.get('Bridge')?.values() ?? [])].map(({ name }) => name))
  const missing = wiresOf(wanted, node).filter(({ bridge }) => !there.has(bridge))
  return new Map(missing.map(({ bridge, uid }) => [uid, bridge]))
}

/** Where an OVN has its database that calls the whole switch its own. */
function otherOvn(tables: OvsTables): string | undefined {
  const [row] = tables.get(SWITCH_DATABASE)?.values() ?? []
  return decodeStringMap(row?.external_ids).get('ovn-remote')
}

/** Our settings as they are. */
function settingsIn(tables: OvsTables, { node }: ChassisConfig): Readonly<Record<string, string>> {
  const [row] = tables.get(SWITCH_DATABASE)?.values() ?? []
  const ours = new Set(SETTINGS.map((setting) => `${setting}-${chassisOf(node)}`))
  return Object.fromEntries(
    [...decodeStringMap(row?.external_ids)].filter(([key]) => ours.has(key)),
  )
}

/** The bridge with Keelson's bridge name, regardless of its creator. */
function findBridge(tables: OvsTables) {
  const [found] = [...(tables.get('Bridge') ?? [])].filter(([, { name }]) => name === BRIDGE)
  if (found === undefined) return undefined

  const [uuid, { external_ids, ports }] = found
  const owner = decodeStringMap(external_ids).get(UID_KEY)
  return { uuid, owner, ports: decodeSet(ports) }
}

/** Ports between our bridge and those with wires, which the controller leaves behind. */
function findPatches(tables: OvsTables): ReadonlySet<unknown> {
  const ports = [...(tables.get('Port') ?? [])]
  const ours = ports.filter(([, { name }]) => PATCH.test(String(name)))
  return new Set(ours.map(([uuid]) => uuid))
}

function unplug(tables: OvsTables, ports: ReadonlySet<unknown>): readonly Operation[] {
  return [...(tables.get('Bridge') ?? [])].flatMap(([uuid, row]) => {
    const gone = decodeSet(row.ports).filter((port) => ports.has(port))
    if (gone.length === 0) return []

    const rows = setOf(gone.map((port) => uuidRef(String(port))))
    return [mutateOperation('Bridge', [uuidCondition(uuid)], ['ports', 'delete', rows])]
  })
}

/** OVN's controller fills it with rules; until then nothing passes. */
function makeBridge({ clusterId, datapath, directory }: ChassisConfig): readonly Operation[] {
  const marks = mapOf({ [UID_KEY]: directory, [CLUSTER_KEY]: clusterId })
  const row = {
    name: BRIDGE,
    datapath_type: datapath,
    fail_mode: 'secure',
    external_ids: marks,
    ports: namedUuidRef('port'),
  }

  return [
    assertNoRow('Bridge', BRIDGE),
    {
      op: 'insert',
      table: 'Interface',
      'uuid-name': 'link',
      row: { name: BRIDGE, type: 'internal' },
    },
    {
      op: 'insert',
      table: 'Port',
      'uuid-name': 'port',
      row: { name: BRIDGE, interfaces: namedUuidRef('link') },
    },
    { op: 'insert', table: 'Bridge', 'uuid-name': 'bridge', row },
    changeSwitch([['bridges', 'insert', namedUuidRef('bridge')]]),
  ]
}

function changeSwitch(mutations: readonly Mutation[]): Operation {
  return mutateOperation(SWITCH_DATABASE, [], ...mutations)
}
