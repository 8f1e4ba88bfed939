/** Defines the dialogs that create and manage storage classes. */
import { parseSelector, parseSize, type StorageClass } from '@keelson/shared/model'
import {
  createStorageClass,
  deleteStorageClass,
  type GetStorageClassResponse,
  updateStorageClass,
} from '@keelson/shared/web'
import { countWithNoun } from '../format.ts'
import { sizeValue } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { createAction, deleteAction, editAction, type ResourceForm } from './resource.ts'

const FORM: ResourceForm<StorageClass, GetStorageClassResponse> = {
  noun: 'storage class',
  command: 'class',
  isClusterWide: true,
  create: createStorageClass,
  update: updateStorageClass,
  rowOf: ({ storageClass }) => storageClass,
  fieldsOf(current) {
    const spec = current?.spec
    const { bytesPerSecond, iops } = spec?.vmDiskLimits ?? {}
    return [
      {
        name: 'replicas',
        label: 'Replicas',
        kind: 'number',
        required: true,
        initial: String(spec?.replicas ?? 2),
        errorPattern: /replicas/,
      },
      {
        name: 'pool',
        label: 'Pool name',
        kind: 'text',
        placeholder: 'Any',
        initial: spec?.pool ?? '',
      },
      {
        name: 'selector',
        label: 'Pool label selector',
        kind: 'text',
        placeholder: 'Any',
        initial: spec?.poolSelector ?? '',
        validate: parseSelector,
      },
      {
        name: 'encrypted',
        label: 'Use only encrypted pools',
        kind: 'flag',
        initial: spec?.encrypted ? 'yes' : '',
        errorPattern: /encrypted/,
      },
      {
        name: 'domain',
        label: 'Failure domain label',
        kind: 'text',
        placeholder: 'topology.kubernetes.io/rack',
        initial: spec?.failureDomain ?? '',
      },
      {
        name: 'mode',
        label: 'Failure domains of the replicas',
        kind: 'choice',
        options: [
          { value: 'PreferDifferent', label: 'Different where possible' },
          'Different',
          'Same',
        ],
        initial: spec?.failureDomainMode ?? 'PreferDifferent',
      },
      {
        name: 'access',
        label: 'Nodes that may use a volume',
        kind: 'choice',
        options: [
          { value: 'Local', label: 'Only those with a replica' },
          { value: 'Remote', label: 'Any, over the network' },
        ],
        hint: 'A failover from a node without a replica needs all replicas.',
        initial: spec?.access ?? 'Local',
      },
      {
        name: 'filesystem',
        label: 'File system',
        kind: 'choice',
        placeholder: 'None',
        options: ['ext4', 'xfs'],
        initial: spec?.filesystem ?? '',
      },
      {
        heading: 'Limits for each VM disk',
        name: 'iops',
        label: 'IOPS',
        kind: 'number',
        placeholder: 'Unlimited',
        initial: String(iops || ''),
        errorPattern: /iops/i,
      },
      {
        name: 'bandwidth',
        label: 'Bandwidth per second',
        kind: 'size',
        placeholder: 'Unlimited',
        hint: 'Such as 200MiB.',
        initial: bytesPerSecond ? sizeValue(bytesPerSecond) : '',
        errorPattern: /bytes_per_second/,
      },
    ]
  },
  specOf: (
    { access, bandwidth, domain, encrypted, filesystem, iops, mode, pool, replicas, selector },
    current,
  ) => ({
    ...current?.spec,
    replicas: Number(replicas),
    pool,
    poolSelector: selector,
    encrypted: encrypted ? true : null,
    failureDomain: domain,
    failureDomainMode: mode,
    access: access === 'Remote' || current?.spec.access ? access : null,
    filesystem,
    vmDiskLimits:
      iops || bandwidth
        ? { iops: Number(iops), bytesPerSecond: parseSize(bandwidth || '0') }
        : null,
  }),
  describe: ({ spec }) => `new volumes get ${countWithNoun(spec.replicas, 'replica')}`,
}

/** Creates a storage class. */
export const CREATE_CLASS: Action<Managed> = createAction(FORM)

/** Actions on existing storage classes. */
export const CLASS_ACTIONS: readonly Action<StorageClass>[] = [
  editAction(FORM),
  deleteAction(deleteStorageClass, () => 'is not used by any volume'),
]
