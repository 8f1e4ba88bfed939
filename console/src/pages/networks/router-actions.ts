/** Defines the dialogs that create and manage routers. */
import type { Router } from '@keelson/shared/model'
import {
  createRouter,
  deleteRouter,
  type GetRouterResponse,
  updateRouter,
} from '@keelson/shared/web'
import {
  type Action,
  createAction,
  deleteAction,
  editAction,
  type Managed,
  type ResourceForm,
} from '../../actions/index.ts'
import { countWithNoun } from '../../format.ts'
import {
  type Field,
  flagValue,
  isExternal,
  linesOf,
  listOf,
  networkOptions,
  rowsOf,
  useVmOptions,
} from '../../forms/index.ts'

const ROUTE_COLUMNS: readonly Field[] = [
  { name: 'destination', label: 'Destination', kind: 'text', required: true },
  {
    name: 'virtualMachine',
    label: 'Through VM',
    kind: 'choice',
    required: true,
    useOptions: useVmOptions,
  },
]

const FORM: ResourceForm<Router, GetRouterResponse> = {
  noun: 'router',
  command: 'router',
  create: createRouter,
  update: updateRouter,
  rowOf: ({ router }) => router,
  fieldsOf: (current) => [
    {
      name: 'networks',
      label: 'Networks',
      kind: 'multi',
      required: true,
      useOptions: networkOptions((network) => !isExternal(network)),
      initial: current?.spec.networks.join('\n') ?? '',
      errorPattern: /^spec\.networks/,
    },
    {
      name: 'external',
      label: 'External network',
      kind: 'choice',
      placeholder: 'None',
      useOptions: networkOptions(isExternal),
      initial: current?.spec.exit?.network ?? '',
      hint: 'For the NAT gateway and floating IPs.',
    },
    {
      name: 'peers',
      label: 'Peer routers',
      kind: 'text',
      initial: current?.spec.peers?.join(', ') ?? '',
      hint: 'As tenant/name. Both must name each other.',
      errorPattern: /^spec\.peers/,
    },
    {
      name: 'routes',
      label: 'Static routes',
      kind: 'rows',
      rowNoun: 'route',
      columns: ROUTE_COLUMNS,
      initial: JSON.stringify(current?.spec.routes ?? []),
      hint: 'The VM forwards packets for the range, and may send from it.',
      errorPattern: /^spec\.routes|route to/,
    },
    {
      name: 'snat',
      label: 'SNAT outbound traffic',
      kind: 'flag',
      initial: flagValue(!current?.spec.exit?.keepSources),
      when: ({ external }) => external !== '',
    },
  ],
  specOf: ({ external, networks, peers, routes, snat }, current) => ({
    ...current?.spec,
    networks: linesOf(networks),
    peers: listOf(peers),
    routes: rowsOf(routes).map(({ destination, virtualMachine }) => ({
      destination,
      virtualMachine,
    })),
    exit: external
      ? { ...current?.spec.exit, network: external, keepSources: snat !== 'yes' }
      : null,
  }),
  describe: ({ spec, status }) =>
    [
      countWithNoun(spec.networks.length, 'network'),
      spec.exit ? `NAT gateway ${status.exitAddress}` : 'no NAT gateway',
      countWithNoun(status.floatingAddresses.length, 'floating IP'),
    ].join(', '),
}

export const CREATE_ROUTER: Action<Managed> = createAction(FORM)

/** Actions on existing routers. */
export const ROUTER_ACTIONS: readonly Action<Router>[] = [
  editAction(FORM),
  deleteAction(
    deleteRouter,
    ({ spec, status }: Router) =>
      `disconnects ${countWithNoun(spec.networks.length, 'network')} ` +
      `and releases ${countWithNoun(status.floatingAddresses.length, 'floating IP')}`,
  ),
]
