/** Actions that change a VM's description, size, disks and interfaces. */
import {
  checkName,
  describeStartOrder,
  localName,
  type VirtualMachine,
  type VirtualMachineInterface,
  type VirtualMachineStartOrder,
} from '@keelson/shared/model'
import { callApiJson, getVirtualMachine, updateVirtualMachine } from '@keelson/shared/web'
import {
  type Field,
  listOf,
  networkOptions,
  sizeValue,
  useVolumeOptions,
  type Values,
} from '../forms/index.ts'
import type { Action } from './action.ts'
import { sameSpec } from './preconditions.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import type { SpecChanges } from './spec-changes.ts'
import { specChanges } from './spec-changes.ts'
import { computeFields, computeOf } from './vm-fields.ts'

interface Device {
  readonly name: string
}

/** A spec in proto3 JSON, so that fields without a form are sent back unchanged. */
interface SpecJson {
  readonly displayName?: string
  readonly description?: string
  readonly compute?: { readonly memoryBytes?: string | number }
  readonly startOrder?: object | null
  readonly disks?: readonly Device[]
  readonly interfaces?: readonly Device[]
}

interface VmJson {
  readonly virtualMachine: { readonly spec: SpecJson }
}

type UpdateRequest = SpecChanges & ReturnType<typeof sameSpec> & { readonly name: string }

interface SpecEdit extends Pick<Action<VirtualMachine>, 'title' | 'target' | 'fieldsOf' | 'note'> {
  /** The top-level fields to replace. */
  readonly patch: (spec: SpecJson, values: Values) => SpecJson
  readonly describe: (values: Values) => string
}

const MBIT = 1_000_000
const AGENT_ANSWERS = 'Its guest agent answers'

async function updateRequest(
  { meta }: VirtualMachine,
  values: Values,
  patch: SpecEdit['patch'],
): Promise<UpdateRequest> {
  const { name } = meta
  const { spec } = (await callApiJson<VmJson>(getVirtualMachine, { name })).virtualMachine
  return { name, ...specChanges(spec, { ...spec, ...patch(spec, values) }), ...sameSpec(meta) }
}

function specAction({ describe, patch, ...action }: SpecEdit): Action<VirtualMachine> {
  return {
    done: 'updated',
    method: 'UpdateVirtualMachine',
    isForOne: true,
    isElsewhere: true,
    ...action,
    async run(vm, values, { send }) {
      const response = await send(updateVirtualMachine, await updateRequest(vm, values, patch))
      return [describe(values), response.warning].filter(Boolean).join('; ')
    },
  }
}

/** The name of a new disk or interface; defaults to the next free one. */
export function deviceNameField(prefix: string, devices: readonly Device[] = []): Field {
  let index = devices.length
  while (devices.some(({ name }) => name === `${prefix}${index}`)) index++
  return {
    name: 'name',
    label: 'Name',
    kind: 'text',
    required: true,
    initial: `${prefix}${index}`,
    validate(name) {
      checkName('device', name)

      if (devices.some((device) => device.name === name)) {
        throw new Error(`The VM already has ${name}`)
      }
    },
  }
}

/** Changes the display name and the description. */
export const DESCRIBE_VM: Action<VirtualMachine> = specAction({
  title: 'Edit description',
  fieldsOf: ([vm]) => [
    {
      name: 'displayName',
      label: 'Display name',
      kind: 'text',
      initial: vm?.spec.displayName ?? '',
      hint: 'Shown beside the name, which does not change.',
    },
    {
      name: 'description',
      label: 'Description',
      kind: 'data',
      initial: vm?.spec.description ?? '',
    },
  ],
  patch: (_, { description = '', displayName = '' }) => ({ displayName, description }),
  describe: () => 'gets this display name and description',
})

/** Changes the vCPUs and memory. */
export const RESIZE_VM: Action<VirtualMachine> = specAction({
  title: 'Resize',
  note: RemainingQuota,
  fieldsOf: (vms) =>
    vms.flatMap(({ spec: { compute } }) =>
      computeFields(String(compute.vcpus), sizeValue(compute.memoryBytes)),
    ),
  patch({ compute }, values) {
    // JSON has 64-bit numbers as text, and an unchanged size must compare as equal.
    const changed = { ...compute, ...computeOf(values) }
    const isSame = String(changed.memoryBytes) === compute?.memoryBytes
    return { compute: isSame ? { ...changed, memoryBytes: compute.memoryBytes } : changed }
  },
  describe: ({ cpus, memory }) =>
    `gets ${cpus} vCPU and ${memory}. Changes that cannot be hotplugged take effect at the next start.`,
})

function startOrderOf({ delay, order, timeout, wait }: Values): VirtualMachineStartOrder | null {
  if (!Number(order)) return null

  return {
    order: Number(order),
    waitForGuestAgent: Boolean(wait),
    delaySeconds: Number(delay),
    timeoutSeconds: Number(timeout),
  }
}

/** Sets or removes the VM's place in the start order. */
export const ORDER_VM: Action<VirtualMachine> = specAction({
  title: 'Start order',
  fieldsOf([vm]) {
    const current = vm?.spec.startOrder
    return [
      {
        name: 'order',
        label: 'Order',
        kind: 'number',
        placeholder: 'None',
        initial: String(current?.order ?? ''),
        hint: "The owner's VMs with lower numbers start first, and stop last at a cluster shutdown.",
        errorPattern: /start_order\.order/,
      },
      {
        name: 'wait',
        label: 'Later VMs wait until',
        kind: 'choice',
        placeholder: 'It runs',
        options: [AGENT_ANSWERS],
        initial: current?.waitForGuestAgent ? AGENT_ANSWERS : '',
      },
      {
        name: 'delay',
        label: 'Further delay in seconds',
        kind: 'number',
        placeholder: '0',
        initial: String(current?.delaySeconds || ''),
        errorPattern: /delay_seconds/,
      },
      {
        name: 'timeout',
        label: 'Timeout in seconds',
        kind: 'number',
        placeholder: '300',
        initial: String(current?.timeoutSeconds || ''),
        errorPattern: /timeout_seconds/,
      },
    ]
  },
  patch: (_, values) => ({ startOrder: startOrderOf(values) }),
  describe(values) {
    const startOrder = startOrderOf(values)
    return startOrder ? `has the order ${describeStartOrder(startOrder)}` : 'has no start order'
  },
})

function withDisk({ disks = [] }: SpecJson, { mode, name, volume = '' }: Values): SpecJson {
  const added = {
    name: name || localName(volume),
    volume,
    readOnly: mode !== '',
    ...(mode === 'CD-ROM' && { bus: 'Sata' }),
  }

  return { disks: [...disks, added] }
}

/** The request of `ATTACH_VOLUME`. */
export function attachRequest(vm: VirtualMachine, values: Values): Promise<UpdateRequest> {
  return updateRequest(vm, values, withDisk)
}

/** Adds a disk on an existing volume. */
export const ATTACH_VOLUME: Action<VirtualMachine> = specAction({
  title: 'Attach volume',
  fieldsOf: ([vm]) => [
    {
      ...deviceNameField('disk', vm?.spec.disks),
      required: false,
      initial: '',
      hint: "Leave empty for the disk's former name, or else the volume's.",
    },
    {
      name: 'volume',
      label: 'Volume',
      kind: 'choice',
      required: true,
      useOptions: useVolumeOptions,
      errorPattern: /^volume /,
    },
    {
      name: 'mode',
      label: 'Attach as',
      kind: 'choice',
      placeholder: 'Writable disk',
      options: ['Read-only disk', 'CD-ROM'],
    },
  ],
  patch: withDisk,
  describe: ({ name, volume }) => `gets ${volume} as ${name ? `the disk ${name}` : 'a disk'}`,
})

/** Detaches a disk and keeps its volume. */
export const detachDisk = (disk: string): Action<VirtualMachine> =>
  specAction({
    title: 'Detach',
    target: `disk ${disk}`,
    patch: ({ disks = [] }) => ({ disks: disks.filter(({ name }) => name !== disk) }),
    describe: () => `loses the disk ${disk}; its volume is kept. Unmount it in the guest first.`,
  })

function limitOf(text = ''): number | null {
  if (!/^(\d+(\.\d+)?)?$/.test(text.trim())) throw new Error(`"${text}" is not a number`)
  return Math.round(Number(text) * MBIT) || null
}

const LIMIT_FIELD: Field = {
  name: 'limit',
  label: 'Bandwidth limit in Mbit/s',
  kind: 'text',
  placeholder: 'Unlimited',
  validate: limitOf,
  errorPattern: /limit/,
}

/** Adds a network interface. */
export const ADD_INTERFACE: Action<VirtualMachine> = specAction({
  title: 'Add interface',
  fieldsOf: ([vm]) => [
    deviceNameField('eth', vm?.spec.interfaces),
    {
      name: 'network',
      label: 'Network',
      kind: 'choice',
      required: true,
      useOptions: networkOptions(),
    },
    {
      name: 'addresses',
      label: 'IP addresses',
      kind: 'text',
      placeholder: 'Automatic',
      errorPattern: /address/,
    },
    LIMIT_FIELD,
  ],
  patch: ({ interfaces = [] }, { addresses, limit, name = '', network }) => {
    const added = {
      name,
      network,
      ipAddresses: listOf(addresses),
      limitBitsPerSecond: limitOf(limit),
    }

    return { interfaces: [...interfaces, added] }
  },
  describe: ({ name, network }) => `gets the interface ${name} on ${network}`,
})

/** Limits or removes an interface. */
export const interfaceActions = ({
  limitBitsPerSecond = 0,
  name,
}: VirtualMachineInterface): readonly Action<VirtualMachine>[] => [
  specAction({
    title: 'Limit',
    target: `interface ${name}`,
    fieldsOf: () => [{ ...LIMIT_FIELD, initial: String(limitBitsPerSecond / MBIT || '') }],
    patch: ({ interfaces = [] }, { limit }) => ({
      interfaces: interfaces.map((one) =>
        one.name === name ? { ...one, limitBitsPerSecond: limitOf(limit) } : one,
      ),
    }),
    describe: ({ limit }) =>
      `has ${limitOf(limit) ? `a limit of ${limit} Mbit/s` : 'no limit'} on ${name}`,
  }),
  specAction({
    title: 'Remove',
    target: `interface ${name}`,
    patch: ({ interfaces = [] }) => ({ interfaces: interfaces.filter((one) => one.name !== name) }),
    describe: () => `loses the interface ${name} and its addresses`,
  }),
]
