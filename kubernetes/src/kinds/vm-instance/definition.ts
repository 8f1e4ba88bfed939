/** The CustomResourceDefinition of VMInstance, with its validation rules. */
import { type AppObject, appDefinition, readyPath, type Schema } from '../apps-group/index.ts'
import { INSTANCE_PREFIX } from '../kubevirt/index.ts'
import { nameRule, VM_INSTANCES } from '../vm-disk/index.ts'

/** A VM as people ask for it. */
export interface VmInstance extends AppObject {
  readonly spec: {
    readonly external?: boolean
    readonly externalMethod?: 'PortList' | 'WholeIP'
    readonly externalPorts?: readonly number[]
    readonly externalAllowICMP?: boolean
    readonly runStrategy?: 'Always' | 'Halted' | 'Manual' | 'Once' | 'RerunOnFailure'
    /** What older manifests say instead. */
    readonly running?: boolean
    readonly instanceType?: string
    readonly instanceProfile?: string
    readonly disks?: readonly {
      readonly name: string
      readonly bus?: string
      readonly bootOrder?: number
    }[]
    readonly networks?: readonly { readonly name: string }[]
    /** What older manifests call them. */
    readonly subnets?: readonly { readonly name: string }[]
    readonly gpus?: readonly { readonly name: string }[]
    readonly cpuModel?: string
    readonly resources?: {
      readonly cpu?: number | string
      readonly sockets?: number | string
      readonly memory?: number | string
    }
    readonly firmware?: {
      readonly bootloader?: string
      readonly secureBoot?: boolean
      readonly efiPersistent?: boolean
    }
    readonly sshKeys?: readonly string[]
    readonly cloudInit?: string
    readonly cloudInitSeed?: string
  }
}

const KEPT = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } as const
const AMOUNT: Schema = { 'x-kubernetes-int-or-string': true }

function named(description: string, more: Readonly<Record<string, Schema>> = {}): Schema {
  const name: Schema = { type: 'string', description: 'Name of the referenced resource.' }
  return {
    type: 'array',
    default: [],
    description,
    items: { ...KEPT, required: ['name'], properties: { name, ...more } },
  }
}

/** Fields that decide how large a VM is, and what they have to be together. */
export const VM_SIZE_FIELDS: Readonly<Record<string, Schema>> = {
  instanceType: {
    type: 'string',
    default: 'u1.medium',
    maxLength: 253,
    description: 'Instance type, such as "u1.medium"; ignored if resources is set.',
  },
  resources: {
    ...KEPT,
    default: {},
    description: 'Explicit size: set all of cpu, sockets and memory, or none.',
    properties: {
      cpu: { ...AMOUNT, description: 'Cores of each socket.' },
      sockets: { ...AMOUNT, description: 'Sockets.' },
      memory: { ...AMOUNT, description: 'Memory, such as "8Gi".' },
    },
  },
}

const HAS = ['cpu', 'sockets', 'memory'].map(
  (field) => `(has(self.spec.resources.${field}) && string(self.spec.resources.${field}) != '')`,
)

/** What they have to be together. */
export const SIZE_RULES = [
  {
    rule: `[${HAS.join(', ')}].filter(one, one).size() in [0, 3]`,
    message: 'resources is incomplete: give cpu, sockets and memory, or none of them',
  },
  {
    rule: `self.spec.instanceType != '' || (${HAS.join(' && ')})`,
    message: 'the size is missing: name an instanceType, or give cpu, sockets and memory',
  },
  {
    rule: `!${HAS[0]} || (string(self.spec.resources.cpu).matches('^[1-9][0-9]{0,3}$') &&
      (!${HAS[1]} || string(self.spec.resources.sockets).matches('^[1-9][0-9]{0,3}$')))`,
    message: 'cpu and sockets must be positive integers',
  },
  {
    rule: `!${HAS[2]} || (isQuantity(string(self.spec.resources.memory)) &&
      quantity(string(self.spec.resources.memory)).compareTo(quantity('1Mi')) >= 0)`,
    message: 'memory must be a quantity of at least 1Mi, such as "8Gi"',
  },
]

/** Fields that VMs of both kinds have besides. */
export const COMMON_VM_FIELDS: Readonly<Record<string, Schema>> = {
  external: {
    type: 'boolean',
    default: false,
    description: 'Whether the VM is exposed outside the cluster.',
  },
  externalMethod: {
    type: 'string',
    default: 'PortList',
    enum: ['PortList', 'WholeIP'],
    description: 'Whether to expose selected ports or a whole IP address.',
  },
  externalPorts: {
    type: 'array',
    default: [22],
    'x-kubernetes-list-type': 'set',
    items: { type: 'integer', minimum: 1 },
    description: 'Ports to expose.',
  },
  externalAllowICMP: {
    type: 'boolean',
    default: true,
    description: 'Whether it answers pings from outside when only some ports are open.',
  },
  runStrategy: {
    type: 'string',
    enum: ['Always', 'Halted', 'Manual', 'RerunOnFailure', 'Once'],
    description: 'Run strategy (default: "Always").',
  },
  running: {
    type: 'boolean',
    description: 'Older form of runStrategy, accepted for compatibility.',
  },
  instanceProfile: {
    type: 'string',
    default: 'ubuntu',
    maxLength: 253,
    description: 'KubeVirt preference for the guest operating system.',
  },
  gpus: named('Passthrough devices, by resource name.'),
  networks: named(
    'Networks to attach: NetworkAttachmentDefinitions in the namespace, or Keelson networks ' +
      'that the tenant may use.',
  ),
  subnets: named('Older name of networks, accepted for compatibility.'),
  cpuModel: { type: 'string', default: '', description: 'Guest CPU model.' },
  sshKeys: {
    type: 'array',
    default: [],
    items: { type: 'string' },
    description: 'Authorized SSH public keys.',
  },
  cloudInit: { type: 'string', default: '', description: 'User data of cloud-init.' },
  cloudInitSeed: {
    type: 'string',
    default: '',
    description: 'Change this value to make cloud-init run again.',
  },
}

/** The CustomResourceDefinition. */
export const VM_INSTANCE_DEFINITION = appDefinition({
  kind: VM_INSTANCES,
  description: 'A virtual machine. Keelson places it together with its disks.',
  columns: [
    { name: 'Phase', type: 'string', jsonPath: '.status.phase' },
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Host', type: 'string', jsonPath: '.status.host' },
    { name: 'Address', type: 'string', jsonPath: '.status.address' },
    { name: 'Type', type: 'string', jsonPath: '.spec.instanceType', priority: 1 },
    { name: 'Message', type: 'string', jsonPath: readyPath('message'), priority: 1 },
  ],
  spec: {
    ...VM_SIZE_FIELDS,
    ...COMMON_VM_FIELDS,
    disks: {
      ...named('VMDisks of the namespace; the first one boots.', {
        bus: { type: 'string', description: 'Disk bus: virtio, scsi or sata.' },
        bootOrder: { type: 'integer', minimum: 1, description: 'Boot order; 1 is tried first.' },
      }),
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['name'],
    },
    firmware: {
      ...KEPT,
      description: 'Boot firmware.',
      properties: {
        bootloader: { type: 'string', enum: ['', 'uefi', 'bios'], description: 'uefi or bios.' },
        secureBoot: { type: 'boolean', description: 'Whether UEFI Secure Boot is enabled.' },
        efiPersistent: { type: 'boolean', description: 'Whether UEFI variables are persistent.' },
      },
    },
  },
  status: {
    phase: { type: 'string', description: 'Pending, Starting, Running, Migrating, Stopped, …' },
    host: { type: 'string', description: 'Keelson node that the VM is placed on.' },
    address: { type: 'string', description: 'IP addresses of the guest.' },
    machine: { type: 'string', description: 'Its name in Keelson: `keelson vm show`.' },
  },
  rules: [nameRule(INSTANCE_PREFIX), ...SIZE_RULES],
})
