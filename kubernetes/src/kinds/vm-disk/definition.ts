/** The CustomResourceDefinition of VMDisk, with its validation rules. */
import {
  type AppObject,
  appDefinition,
  appKind,
  readyPath,
  type Schema,
} from '../apps-group/index.ts'

export const VM_DISKS = appKind('VMDisk', 'vmdisks')

export interface VmDisk extends AppObject {
  readonly spec: {
    /** What it begins with; nothing for a blank one. */
    readonly source?: {
      readonly image?: { readonly name: string }
      readonly http?: { readonly url: string }
      readonly upload?: object
      readonly disk?: { readonly name: string }
      readonly volume?: { readonly name: string }
    }
    readonly optical?: boolean
    readonly storage: number | string
    readonly storageClass: string
  }
}

/** What stands before the names of the claims of disks, as in Cozystack. */
export const DISK_PREFIX = 'vm-disk-'

/** An amount such as "5Gi". */
export const QUANTITY: Schema = {
  'x-kubernetes-int-or-string': true,
  pattern: '^[0-9]+(\\.[0-9]+)?([kMGTPE]i?)?$',
}

const NAMED: Schema = {
  type: 'object',
  required: ['name'],
  properties: { name: { type: 'string', description: 'Name of the source.', maxLength: 63 } },
}

/** Longest name of whatever guests and Services are called after. */
const LONGEST_NAME = 63

/** The rule for names of objects after which others are called with a prefix. */
export function nameRule(prefix: string) {
  const most = LONGEST_NAME - prefix.length
  return {
    rule: `self.metadata.name.matches('^[a-z0-9]([-a-z0-9]{0,${most - 2}}[a-z0-9])?$')`,
    message:
      `the name must be a DNS label of at most ${most} characters (a-z, 0-9 and '-'), because ` +
      `generated objects add the prefix "${prefix}"`,
  }
}

const RULES = [
  nameRule(DISK_PREFIX),
  {
    rule: `[has(self.spec.source.image), has(self.spec.source.http), has(self.spec.source.upload),
      has(self.spec.source.disk), has(self.spec.source.volume)].filter(one, one).size() <= 1`,
    message:
      'a disk can have only one source: image, http, upload, disk or volume; without one it is blank',
  },
  {
    rule: "quantity(string(self.spec.storage)).isGreaterThan(quantity('0'))",
    message: 'storage must be greater than 0',
  },
  {
    rule: `quantity(string(self.spec.storage)).compareTo(
      quantity(string(oldSelf.spec.storage))) >= 0`,
    message: 'storage can only grow: create a smaller disk and copy the data',
    messageExpression: `'storage is ' + string(oldSelf.spec.storage) + ' and can only grow, not to ' +
      string(self.spec.storage) + ': make a smaller disk, and copy what is to stay'`,
  },
  {
    rule: 'self.spec.storageClass == oldSelf.spec.storageClass',
    message:
      'storageClass is immutable: create a disk of the other class with this one as its source',
  },
  {
    rule: 'self.spec.source == oldSelf.spec.source',
    message: 'source is immutable: create another disk',
  },
]

/** The CustomResourceDefinition. */
export const VM_DISK_DEFINITION = appDefinition({
  kind: VM_DISKS,
  description: 'A virtual machine disk. It is placed together with the VM that uses it.',
  shortNames: ['vmd'],
  columns: [
    { name: 'Size', type: 'string', jsonPath: '.spec.storage' },
    { name: 'Class', type: 'string', jsonPath: '.spec.storageClass' },
    { name: 'Ready', type: 'string', jsonPath: readyPath('status') },
    { name: 'Hosts', type: 'string', jsonPath: '.status.hosts' },
    { name: 'Message', type: 'string', jsonPath: readyPath('message'), priority: 1 },
  ],
  spec: {
    source: {
      type: 'object',
      default: {},
      'x-kubernetes-preserve-unknown-fields': true,
      description: 'Source of the initial data; the disk is blank if omitted.',
      properties: {
        image: {
          ...NAMED,
          description:
            'A golden image: the VMDisk NAME or the claim vm-image-NAME in namespace cozy-public.',
        },
        http: {
          type: 'object',
          required: ['url'],
          description: 'An image to download.',
          properties: {
            url: {
              type: 'string',
              pattern: '^https?://',
              maxLength: 2_048,
              description: 'URL of the image.',
            },
          },
        },
        upload: {
          type: 'object',
          'x-kubernetes-preserve-unknown-fields': true,
          description: 'Waits for an upload with virtctl image-upload.',
        },
        disk: { ...NAMED, description: 'A copy of another disk of the same namespace.' },
        volume: {
          ...NAMED,
          description: 'A copy of a Keelson volume of the same tenant, such as a restored backup.',
        },
      },
    },
    optical: { type: 'boolean', default: false, description: 'Whether it is a CD-ROM.' },
    storage: { ...QUANTITY, default: '5Gi', description: 'Disk size; can only grow.' },
    storageClass: {
      type: 'string',
      default: 'replicated',
      maxLength: 253,
      description: 'StorageClass of the disk; empty selects the default class.',
    },
  },
  status: {
    volume: { type: 'string', description: 'Name of the Keelson volume.' },
    hosts: { type: 'string', description: 'Nodes that hold a replica.' },
    size: { type: 'string', description: 'Current size.' },
  },
  rules: RULES,
})
