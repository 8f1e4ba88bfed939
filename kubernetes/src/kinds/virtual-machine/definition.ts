/**
 * The CustomResourceDefinition of VirtualMachine, the single-disk VM of older Cozystack versions.
 */
import { type AppObject, appDefinition, appKind, readyPath } from '../apps-group/index.ts'
import { INSTANCE_PREFIX } from '../kubevirt/index.ts'
import { nameRule, QUANTITY } from '../vm-disk/index.ts'
import {
  COMMON_VM_FIELDS,
  SIZE_RULES,
  VM_SIZE_FIELDS,
  type VmInstance,
} from '../vm-instance/index.ts'

/** VMs with one disk. */
export const SIMPLE_VMS = appKind('VirtualMachine', 'virtualmachines')

/** A VM with one disk. */
export interface SimpleVm extends AppObject {
  readonly spec: VmInstance['spec'] & {
    readonly systemDisk: {
      readonly image: string
      readonly storage: number | string
      readonly storageClass: string
    }
  }
}

/** The CustomResourceDefinition. */
export const SIMPLE_VM_DEFINITION = appDefinition({
  kind: SIMPLE_VMS,
  description:
    'A virtual machine with one disk. It generates a VMInstance and a VMDisk of the same name.',
  columns: [
    { name: 'Phase', type: 'string', jsonPath: '.status.phase' },
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Host', type: 'string', jsonPath: '.status.host' },
    { name: 'Address', type: 'string', jsonPath: '.status.address' },
    { name: 'Message', type: 'string', jsonPath: readyPath('message'), priority: 1 },
  ],
  spec: {
    ...VM_SIZE_FIELDS,
    ...COMMON_VM_FIELDS,
    systemDisk: {
      type: 'object',
      default: {},
      'x-kubernetes-preserve-unknown-fields': true,
      description: 'System disk.',
      properties: {
        image: {
          type: 'string',
          default: 'ubuntu',
          maxLength: 63,
          description: 'Cluster image to create the disk from.',
        },
        storage: { ...QUANTITY, default: '5Gi', description: 'Disk size; can only grow.' },
        storageClass: {
          type: 'string',
          default: 'replicated',
          maxLength: 253,
          description: 'StorageClass of the disk.',
        },
      },
    },
  },
  status: {
    phase: { type: 'string', description: 'Pending, Starting, Running, Migrating, Stopped, …' },
    host: { type: 'string', description: 'Keelson node that the VM is placed on.' },
    address: { type: 'string', description: 'IP addresses of the guest.' },
  },
  rules: [
    nameRule(INSTANCE_PREFIX),
    {
      rule: 'self.spec.systemDisk.storageClass == oldSelf.spec.systemDisk.storageClass',
      message: 'storageClass is immutable',
    },
    {
      rule: 'self.spec.systemDisk.image == oldSelf.spec.systemDisk.image',
      message: 'image is immutable; create another VM',
    },
    {
      rule: `quantity(string(self.spec.systemDisk.storage)).compareTo(
        quantity(string(oldSelf.spec.systemDisk.storage))) >= 0`,
      message: 'storage can only grow',
    },
    ...SIZE_RULES,
  ],
})
