/** Defines the dialogs that reserve, assign and release floating IPs. */
import type { FloatingIp, ObjectMeta } from '@keelson/shared/model'
import {
  createFloatingIp,
  deleteFloatingIp,
  type GetFloatingIpResponse,
  updateFloatingIp,
} from '@keelson/shared/web'
import {
  type Action,
  createAction,
  deleteAction,
  editAction,
  type Managed,
  type ResourceForm,
  type Values,
} from '../../actions/index.ts'
import { type Field, isExternal, networkOptions, useVmOptions } from '../../forms/index.ts'

const IMMUTABLE_FIELDS: readonly Field[] = [
  {
    name: 'network',
    label: 'External network',
    kind: 'choice',
    required: true,
    useOptions: networkOptions(isExternal),
  },
  {
    name: 'address',
    label: 'Address',
    kind: 'text',
    placeholder: 'Next free address',
    hint: "To keep a VM's current floating IP, enter it and choose that VM.",
    errorPattern: /^spec\.address/,
  },
]

const FORM: ResourceForm<FloatingIp, GetFloatingIpResponse> = {
  noun: 'floating IP',
  command: 'floating-ip',
  create: createFloatingIp,
  update: updateFloatingIp,
  rowOf: ({ floatingIp }) => floatingIp,
  fieldsOf: (current) => [
    ...(current ? [] : IMMUTABLE_FIELDS),
    {
      name: 'vm',
      label: 'VM',
      kind: 'choice',
      placeholder: 'None',
      initial: current?.spec.virtualMachine ?? '',
      useOptions: useVmOptions,
    },
    {
      name: 'internalNetwork',
      label: "VM's network",
      kind: 'choice',
      placeholder: 'The first with a route',
      initial: current?.spec.internalNetwork ?? '',
      useOptions: networkOptions((network) => !isExternal(network)),
    },
  ],
  specOf: ({ address, internalNetwork, network, vm = '' }, current) => ({
    ...(current?.spec ?? { network, address }),
    virtualMachine: vm,
    internalNetwork: internalNetwork || undefined,
  }),
  describe({ spec, status: { address, message } }) {
    if (message) return `${address} is unreachable: ${message}`
    return `${address} reaches ${spec.virtualMachine || 'no VM'}`
  },
}

/** Reserves a floating IP. */
export const RESERVE_IP: Action<Managed> = { ...createAction(FORM), title: 'Reserve floating IP' }

/** Reserves one on the page of a VM, which the user can still exchange for another. */
export function reserveIpFor({ name, uid }: ObjectMeta): Action<Managed> {
  const sameVm = ({ vm }: Values): object => (vm === name ? { expectedSourceUid: uid } : {})
  return { ...createAction(FORM, sameVm), title: RESERVE_IP.title }
}

/** Actions on reserved floating IPs. */
export const RESERVED_IP_ACTIONS: readonly Action<FloatingIp>[] = [
  { ...editAction(FORM), title: 'Assign' },
  deleteAction(deleteFloatingIp, ({ status }: FloatingIp) => `releases ${status.address}`),
]
