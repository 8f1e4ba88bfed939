/** The flags that set and change a bridge's spec. */
import {
  BondMode,
  type BridgeBond,
  BridgeDatapath,
  type BridgeSpec,
  LacpMode,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import {
  changedList,
  choice,
  type ListChange,
  orNone,
  repeated,
  texts,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'

const DATAPATHS = {
  system: BridgeDatapath.BRIDGE_DATAPATH_SYSTEM,
  userspace: BridgeDatapath.BRIDGE_DATAPATH_USERSPACE,
} as const

const MODES = {
  'active-backup': BondMode.BOND_MODE_ACTIVE_BACKUP,
  'balance-slb': BondMode.BOND_MODE_BALANCE_SLB,
  'balance-tcp': BondMode.BOND_MODE_BALANCE_TCP,
} as const

const LACP = {
  off: LacpMode.LACP_MODE_OFF,
  active: LacpMode.LACP_MODE_ACTIVE,
  passive: LacpMode.LACP_MODE_PASSIVE,
} as const

/** Links that are one port. */
interface BondValue {
  readonly name: string
  readonly links: readonly string[]
  readonly vlanId: number | undefined
}

/** What a bridge is made of. */
export const specFlags = {
  port: texts(
    'device[:vlan]|none',
    'interface to add as a port, as a trunk or with one VLAN; may be repeated',
  ),
  bond: repeated(
    'name=device,device[:vlan]|none',
    'interfaces to add as one bonded port; may be repeated',
    orNone(parseBond),
  ),
  bondMode: choice(
    ['active-backup', 'balance-slb', 'balance-tcp'],
    'bonding mode (default: active-backup)',
  ),
  lacp: choice(
    ['off', 'active', 'passive'],
    'LACP mode of bonds (default: off, or active with balance-tcp)',
  ),
  mtu: wholeNumber('bytes', "MTU of the bridge's interfaces (default: unchanged)", [1_280, 9_216]),
  datapath: choice(
    ['system', 'userspace'],
    'Open vSwitch datapath type (default: system, the kernel datapath)',
  ),
  trial: toggle(
    'allow moving the management interface and its addresses into the bridge; the node rolls ' +
      'back unless it reaches a coordinator within a minute',
  ),
}

/** What `specFlags` give. */
export interface SpecValues {
  readonly port: readonly string[]
  readonly bond: ListChange<BondValue>
  readonly bondMode: keyof typeof MODES | undefined
  readonly lacp: keyof typeof LACP | undefined
  readonly mtu: number | undefined
  readonly datapath: keyof typeof DATAPATHS | undefined
  readonly trial: boolean
}

/** A spec to begin with. */
export function newSpec(node: string): BridgeSpec {
  const datapath = BridgeDatapath.BRIDGE_DATAPATH_SYSTEM
  return { node, ports: [], datapath, bonds: [], accessVlans: {}, trial: false }
}

/**
 * The spec with what the flags say changed. A device that they name leaves the port or bond it was
 * in. Raises INVALID_ARGUMENT for flags that do not go together.
 */
export function changedSpec(spec: BridgeSpec, flags: SpecValues): BridgeSpec {
  const { datapath, mtu } = flags
  const bond = changedList(flags.bond)
  const given = changedList(flags.port).map(parsePort)
  const named = given.map(({ name }) => name)
  const bonded = new Set(bond.flatMap(({ links }) => links))
  const ports = flags.port.length > 0 ? named : spec.ports.filter((name) => !bonded.has(name))
  const kept = spec.bonds
    .map((one) => ({ ...one, links: one.links.filter((link) => !named.includes(link)) }))
    .filter(({ links }) => links.length > 0)

  // A bond keeps its mode and LACP setting when its links change.
  const wanted = bond.map(({ links, name }) => ({
    ...(spec.bonds.find((one) => one.name === name) ?? newBond(name)),
    links: [...links],
  }))

  const bonds = (flags.bond.length > 0 ? wanted : kept).map((one) => withSettings(one, flags))
  if (bonds.length === 0 && (flags.bondMode ?? flags.lacp)) {
    throw usageError('--bond-mode and --lacp require --bond')
  }

  const all = [...ports, ...bonds.map(({ name }) => name)]
  const replaced = new Set([...named, ...bond.map(({ name }) => name)])
  const before = Object.entries(spec.accessVlans).filter(([name]) => !replaced.has(name))
  const now = [...given, ...bond].flatMap(({ name, vlanId }): [string, number][] =>
    vlanId === undefined ? [] : [[name, vlanId]],
  )

  return {
    ...spec,
    ports,
    bonds,
    accessVlans: Object.fromEntries([...before, ...now].filter(([name]) => all.includes(name))),
    ...(datapath && { datapath: DATAPATHS[datapath] }),
    ...(mtu !== undefined && { mtuBytes: mtu }),
    trial: flags.trial || spec.trial,
  }
}

/** The dry run's note about a trial: only the node knows through which device it is reached. */
export function trialNote({ bonds, node, ports }: BridgeSpec): string {
  const devices = [...ports, ...bonds.flatMap(({ links }) => links)].join(' or ')
  return (
    `${node} would move the addresses and routes of ${devices} into the bridge if it is the ` +
    'management interface, and roll back unless it reaches a coordinator within a minute; ' +
    'without --trial it only reports them'
  )
}

function newBond(name: string): BridgeBond {
  const { BOND_MODE_UNSPECIFIED: mode } = BondMode
  return { name, links: [], mode, lacp: LacpMode.LACP_MODE_UNSPECIFIED }
}

function withSettings(bond: BridgeBond, { bondMode, lacp }: SpecValues): BridgeBond {
  const mode = bondMode ? MODES[bondMode] : bond.mode || BondMode.BOND_MODE_ACTIVE_BACKUP
  const isOff = bond.lacp === 0 || bond.lacp === LacpMode.LACP_MODE_OFF
  const needsLacp = bondMode === 'balance-tcp' && isOff
  const usual = needsLacp ? LacpMode.LACP_MODE_ACTIVE : bond.lacp || LacpMode.LACP_MODE_OFF
  return { ...bond, mode, lacp: lacp ? LACP[lacp] : usual }
}

function parsePort(value: string) {
  const [, name = '', vlan] = /^([^:]+)(?::(.*))?$/.exec(value) ?? []
  if (name === '') throw usageError(`--port: "${value}" must have the form eth1 or eth1:100`)
  return { name, vlanId: vlan === undefined ? undefined : vlanOf(vlan) }
}

function parseBond(value: string): BondValue {
  const [, name = '', links = '', vlan] = /^([^=]+)=([^:]+)(?::(.*))?$/.exec(value) ?? []
  const all = links.split(',').map((link) => link.trim())
  if (all.length < 2 || all.includes('')) {
    throw usageError(`"${value}" must have the form bond0=eth1,eth2 or bond0=eth1,eth2:100`)
  }

  return { name, links: all, vlanId: vlan === undefined ? undefined : vlanOf(vlan) }
}

function vlanOf(text: string): number {
  const id = Number(text)
  if (/^\d{1,4}$/.test(text) && id >= 1 && id <= 4_094) return id
  throw usageError(`invalid VLAN ID "${text}": expected 1 to 4094`)
}
