/** Defines the dialogs that create and manage load balancers. */
import { type LoadBalancer, type LoadBalancerPort, parseSelector } from '@keelson/shared/model'
import {
  createLoadBalancer,
  deleteLoadBalancer,
  type GetLoadBalancerResponse,
  updateLoadBalancer,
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
  networkOptions,
  rowsOf,
  useRouterOptions,
  type Values,
} from '../../forms/index.ts'

const IMMUTABLE_FIELDS: readonly Field[] = [
  { name: 'router', label: 'Router', kind: 'choice', required: true, useOptions: useRouterOptions },
  {
    name: 'network',
    label: 'Network of the virtual IP',
    kind: 'choice',
    placeholder: "The router's external network",
    useOptions: networkOptions((network) => !isExternal(network)),
  },
  { name: 'ipv6', label: 'IPv6 virtual IP', kind: 'flag' },
]

const PORT_COLUMNS: readonly Field[] = [
  {
    name: 'protocol',
    label: 'Protocol',
    kind: 'choice',
    initial: 'Tcp',
    options: [
      { value: 'Tcp', label: 'TCP' },
      { value: 'Udp', label: 'UDP' },
    ],
  },
  { name: 'port', label: 'Port', kind: 'number', required: true },
  { name: 'target', label: 'Backend port', kind: 'number', placeholder: 'Same' },
]

const portRow = ({ port, protocol, targetPort }: LoadBalancerPort): Values => ({
  protocol,
  port: String(port),
  target: String(targetPort || ''),
})

const FORM: ResourceForm<LoadBalancer, GetLoadBalancerResponse> = {
  noun: 'load balancer',
  command: 'load-balancer',
  create: createLoadBalancer,
  update: updateLoadBalancer,
  rowOf: ({ loadBalancer }) => loadBalancer,
  fieldsOf: (current) => [
    ...(current ? [] : IMMUTABLE_FIELDS),
    {
      name: 'address',
      label: 'Virtual IP',
      kind: 'text',
      placeholder: current?.status.address ?? 'Next free address',
      initial: current?.spec.address ?? '',
      errorPattern: /^spec\.address/,
    },
    {
      name: 'selector',
      label: 'Backend VMs',
      kind: 'text',
      placeholder: 'All VMs of the tenant',
      hint: 'A label selector, such as tier=web.',
      initial: current?.spec.machineSelector ?? '',
      validate: parseSelector,
    },
    {
      name: 'ports',
      label: 'Ports',
      kind: 'rows',
      rowNoun: 'port',
      columns: PORT_COLUMNS,
      initial: JSON.stringify(
        current?.spec.ports.map(portRow) ?? [{ protocol: 'Tcp', port: '80' }],
      ),
      errorPattern: /^spec\.ports/,
    },
    {
      name: 'check',
      label: 'Health checks',
      kind: 'flag',
      initial: flagValue(!current?.spec.unchecked),
    },
  ],
  specOf: ({ address, check, ipv6, network, ports, router, selector }, current) => ({
    ...(current?.spec ?? { router, network, ipv6: ipv6 === 'yes' || null }),
    address,
    machineSelector: selector,
    ports: rowsOf(ports).map(({ port, protocol, target = '' }) => ({
      protocol,
      port: Number(port),
      targetPort: Number(target),
    })),
    unchecked: check !== 'yes',
  }),
  describe: ({ spec, status }) =>
    `${countWithNoun(spec.ports.length, 'port')} on ${status.address}`,
}

export const CREATE_LOAD_BALANCER: Action<Managed> = createAction(FORM)

/** Actions on existing load balancers. */
export const LOAD_BALANCER_ACTIONS: readonly Action<LoadBalancer>[] = [
  editAction(FORM),
  deleteAction(deleteLoadBalancer, ({ status }: LoadBalancer) => `releases ${status.address}`),
]
