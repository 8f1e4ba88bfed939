/** The dialogs that create, edit and delete bridges. Their rows are named "node/bridge". */
import { type Bridge, localName } from '@keelson/shared/model'
import { callApi, createBridge, deleteBridge, updateBridge } from '@keelson/shared/web'
import {
  type Action,
  type Field,
  type Managed,
  sameResource,
  sameSpec,
  type Values,
} from '../../actions/index.ts'
import { applyCommand, cli, flagValue, listOf, rowsOf } from '../../forms/index.ts'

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

function specFields(spec?: Bridge['spec']): Field[] {
  const bonds = spec?.bonds?.map((bond) => ({ ...bond, links: bond.links.join(', ') })) ?? []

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
      name: 'trial',
      label: 'Allow the management interface',
      kind: 'flag',
      initial: flagValue(spec?.trial),
      hint: 'The node rolls back unless it reaches a coordinator within a minute.',
    },
  ]
}

function specOf({ bonds, mtu, node, ports, trial }: Values, current?: Bridge['spec']): object {
  return {
    ...(current ?? { node }),
    ports: listOf(ports),
    bonds: rowsOf(bonds).map((bond) => ({ ...bond, links: listOf(bond.links) })),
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
  commandOf: (_, values) => applyCommand('Bridge', { name: values.name ?? '' }, specOf(values)),
  async run(_, values, dryRun) {
    const { name = '' } = values
    const { bridge } = await callApi(createBridge, { name, spec: specOf(values), dryRun })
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
    commandOf: ({ meta, spec }, values) =>
      applyCommand('Bridge', { name: localName(meta.name) }, specOf(values, spec)),
    async run({ meta, spec }, values, dryRun) {
      const { bridge } = await callApi(updateBridge, {
        name: localName(meta.name),
        spec: specOf(values, spec),
        dryRun,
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
    commandOf: ({ meta, spec: { node } }) => cli('bridge delete', [localName(meta.name)], { node }),
    async run(bridge, _, dryRun) {
      await callApi(deleteBridge, {
        name: localName(bridge.meta.name),
        node: bridge.spec.node,
        dryRun,
        ...sameResource(bridge.meta),
      })

      return `releases ${uplinksOf(bridge)}`
    },
  },
]
