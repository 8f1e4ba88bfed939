/** The dialogs that create, edit and delete bridges. Their rows are named "node/bridge". */
import { type Bridge, localName } from '@keelson/shared/model'
import { createBridge, deleteBridge, updateBridge } from '@keelson/shared/web'
import {
  type Action,
  type Field,
  type Managed,
  sameResource,
  sameSpec,
  specChanges,
  type Values,
} from '../../actions/index.ts'
import { flagValue, listOf, rowsOf } from '../../forms/index.ts'

const BOND_COLUMNS: readonly Field[] = [
  { name: 'name', label: 'Bond name', kind: 'text', required: true },
  { name: 'links', label: 'Links', kind: 'text', required: true, placeholder: 'eth1, eth2' },
  {
    name: 'mode',
    label: 'Mode',
    kind: 'choice',
    options: ['ActiveBackup', 'BalanceSlb', 'BalanceTcp'],
    initial: 'ActiveBackup',
  },
  {
    name: 'lacp',
    label: 'LACP',
    kind: 'choice',
    options: ['Off', 'Active', 'Passive'],
    initial: 'Off',
  },
]

const VLAN_COLUMNS: readonly Field[] = [
  { name: 'port', label: 'Port or bond', kind: 'text', required: true },
  { name: 'vlan', label: 'VLAN ID', kind: 'number', required: true },
]

function specFields(spec?: Bridge['spec']): Field[] {
  const bonds = spec?.bonds?.map((bond) => ({ ...bond, links: bond.links.join(', ') })) ?? []
  const vlans = Object.entries(spec?.accessVlans ?? {}).map(([port, id]) => ({
    port,
    vlan: `${id}`,
  }))

  return [
    {
      name: 'ports',
      label: 'Ports',
      kind: 'text',
      initial: spec?.ports.join(', ') ?? '',
      hint: 'Interfaces of the node, such as eth1.',
    },
    {
      name: 'mtu',
      label: 'MTU',
      kind: 'number',
      initial: String(spec?.mtuBytes ?? ''),
      placeholder: 'Unchanged',
    },
    {
      name: 'bonds',
      label: 'Bonds',
      kind: 'rows',
      rowNoun: 'bond',
      columns: BOND_COLUMNS,
      initial: JSON.stringify(bonds),
    },
    {
      name: 'vlans',
      label: 'Access VLANs',
      kind: 'rows',
      rowNoun: 'access VLAN',
      columns: VLAN_COLUMNS,
      initial: JSON.stringify(vlans),
      hint: 'These ports carry one VLAN, untagged. All others are trunks.',
      errorPattern: /access.vlan/i,
    },
    {
      name: 'trial',
      label: 'Allow the management interface',
      kind: 'flag',
      initial: flagValue(spec?.trial),
      hint: 'The node rolls back unless it reaches a coordinator within a minute.',
    },
  ]
}

function specOf(values: Values, current?: Bridge['spec']): object {
  const { bonds, mtu, node, ports, trial, vlans } = values
  return {
    ...(current ?? { node }),
    ports: listOf(ports),
    bonds: rowsOf(bonds).map((bond) => ({ ...bond, links: listOf(bond.links) })),
    accessVlans: Object.fromEntries(rowsOf(vlans).map(({ port, vlan }) => [port, Number(vlan)])),
    mtuBytes: mtu ? Number(mtu) : null,
    trial: Boolean(trial),
  }
}

/** "eth0, bond0 (eth1, eth2)". */
export function uplinksOf({ spec: { bonds = [], ports } }: Bridge): string {
  const bonded = bonds.map(({ links, name }) => `${name} (${links.join(', ')})`)
  return [...ports, ...bonded].join(', ') || 'no ports'
}

/** Creates a bridge on one node. */
export const CREATE_BRIDGE: Action<Managed> = {
  title: 'New bridge',
  done: 'created',
  method: 'CreateBridge',
  fieldsOf: () => [
    { name: 'name', label: 'Name', kind: 'text', required: true },
    { name: 'node', label: 'Node', kind: 'host', required: true, errorPattern: /^node / },
    ...specFields(),
  ],
  async run(_, values, { send }) {
    const { name = '' } = values
    const { bridge } = await send(createBridge, { name, spec: specOf(values) })
    return `${name} has ${uplinksOf(bridge!)}`
  },
}

/** Actions on existing bridges. */
export const BRIDGE_ACTIONS: readonly Action<Bridge>[] = [
  {
    title: 'Edit',
    done: 'updated',
    method: 'UpdateBridge',
    isForOne: true,
    fieldsOf: ([bridge]) => specFields(bridge?.spec),
    async run({ meta, spec }, values, { send }) {
      const { bridge } = await send(updateBridge, {
        name: localName(meta.name),
        ...specChanges(spec, specOf(values, spec)),
        ...sameSpec(meta),
      })

      return `has ${uplinksOf(bridge!)}`
    },
  },
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteBridge',
    isDestructive: true,
    async run(bridge, _, { send }) {
      await send(deleteBridge, {
        name: localName(bridge.meta.name),
        node: bridge.spec.node,
        ...sameResource(bridge.meta),
      })

      return `releases ${uplinksOf(bridge)}`
    },
  },
]
