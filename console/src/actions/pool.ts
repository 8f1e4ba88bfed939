/** Defines the dialogs that create and manage storage pools. Their rows are named "node/pool". */

import {
  hasUnsavedKey,
  isLocked,
  localName,
  type StoragePool,
  scopeOf,
} from '@keelson/shared/model'
import {
  createStoragePool,
  deleteStoragePool,
  listDisks,
  restoreStoragePool,
  revealRecoveryKey,
  setStoragePoolOvercommit,
  unlockStoragePool,
} from '@keelson/shared/web'
import { useQuery } from '../data/index.ts'
import { bytes } from '../format.ts'
import { linesOf, nameField, optionOf, type UseOptions, type Values } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { FOREIGN_VOLUME_ACTIONS } from './foreign-volume.ts'
import { labelsAction } from './labels.ts'
import { sameResource } from './preconditions.ts'

/** The request fields for "node/pool". */
export const poolRequest = (id: string): { readonly node: string; readonly name: string } => ({
  node: scopeOf(id),
  name: localName(id),
})

/** The empty disks of the form's node. */
export const useFreeDisks: UseOptions = ({ node }) =>
  useQuery(listDisks, node ? { node } : undefined, { on: ['inventory', 'pool'] })
    .value?.disks.filter(({ disk, pool }) => disk.usage === 'FREE' && pool === '')
    .map(({ disk }) =>
      optionOf(
        { name: `/dev/${disk.kernelName}` },
        [bytes(disk.sizeBytes ?? 0), disk.serial].filter(Boolean).join(', '),
      ),
    )

const takesDisks = ({ kind = '' }: Values): boolean => !kind.startsWith('FILE')

/** Creates a pool on empty disks, or adopts existing storage. It never wipes a disk. */
export const CREATE_POOL: Action<Managed> = {
  title: 'New pool',
  done: 'created',
  method: 'CreateStoragePool',
  fieldsOf: () => [
    nameField('pool'),
    {
      name: 'node',
      label: 'Node',
      kind: 'host',
      required: true,
      sets: { disks: '' },
      errorPattern: /^node /,
    },
    {
      name: 'kind',
      label: 'Type',
      kind: 'choice',
      initial: 'LVM_THIN',
      options: ['LVM_THIN', 'LVM', 'ZFS_THIN', 'ZFS', 'FILE_THIN', 'FILE'],
    },
    {
      name: 'disks',
      label: 'Empty disks',
      kind: 'multi',
      useOptions: useFreeDisks,
      when: takesDisks,
    },
    {
      name: 'path',
      label: 'Path',
      kind: 'text',
      required: true,
      hint: 'An existing volume group, group/thin-pool, ZFS dataset or directory.',
      when: (values) => !takesDisks(values) || !values.disks,
      errorPattern: /path/,
    },
    {
      name: 'unlocking',
      label: 'Encryption',
      kind: 'choice',
      placeholder: 'None',
      options: ['TPM', 'Tang'],
      hint: 'Once an encrypted pool is ready, use "Show recovery key" and save the key.',
      when: takesDisks,
      errorPattern: /encrypted/,
    },
    {
      name: 'tang',
      label: 'Tang servers',
      kind: 'lines',
      required: true,
      hint: 'One URL=THUMBPRINT per line. tang-show-keys prints the thumbprint.',
      when: (values) => takesDisks(values) && values.unlocking === 'Tang',
      errorPattern: /Tang/,
    },
  ],
  async run(_, { disks, kind, name = '', node, path, tang, unlocking }, { send }) {
    const servers = linesOf(tang).map((line) => {
      const [url, thumbprint] = line.split('=')
      return { url, thumbprint }
    })

    const encryption = unlocking ? { tpm: unlocking === 'TPM', tang: servers } : undefined
    const spec = { node, kind, path, disks: linesOf(disks), encryption }
    const { diskPlans } = await send(createStoragePool, { name, spec })
    const unusable = diskPlans.find(({ problem }) => problem)
    if (unusable) throw new Error(`${unusable.disk}: ${unusable.problem}`)

    const plans = diskPlans.map(({ action, disk }) => `${disk} ${action}`).join('; ')
    return `${name}: ${plans || `uses ${path} on ${node}`}`
  },
}

/** Actions on existing pools. */
export const POOL_ACTIONS: readonly Action<StoragePool>[] = [
  labelsAction('pool'),
  ...FOREIGN_VOLUME_ACTIONS,
  {
    title: 'Show recovery key',
    appliesTo: hasUnsavedKey,
    isForOne: true,
    done: 'shown',
    method: 'RevealRecoveryKey',
    async run({ meta }, _, { dryRun, onSecret, send }) {
      const { recoveryKey } = await send(revealRecoveryKey, {
        ...poolRequest(meta.name),
        ...sameResource(meta),
      })
      if (!dryRun) onSecret?.(recoveryKey)
      return 'The key is shown only once. Save it outside the cluster.'
    },
  },
  {
    title: 'Unlock',
    appliesTo: isLocked,
    isForOne: true,
    done: 'is unlocked',
    method: 'UnlockStoragePool',
    fieldsOf: () => [
      { name: 'key', label: 'Recovery key', kind: 'password', required: true, errorPattern: /key/ },
    ],
    async run({ meta }, { key = '' }, { send }) {
      await send(unlockStoragePool, { ...poolRequest(meta.name), recoveryKey: key })
      return 'stays unlocked until its node reboots'
    },
  },
  {
    title: 'Set overcommit',
    appliesTo: ({ spec }) => spec.kind.endsWith('THIN'),
    done: 'updated',
    method: 'SetStoragePoolOvercommit',
    fieldsOf: () => [
      {
        name: 'ratio',
        label: 'Overcommit ratio',
        kind: 'text',
        required: true,
        hint: 'With 1, every volume can be written in full. With more, volumes can fill the pool.',
        errorPattern: /overcommit/,
      },
    ],
    async run({ meta }, { ratio }, { send }) {
      const overcommitPercent = Math.round(Number(ratio) * 100)
      if (!(overcommitPercent >= 100)) throw new Error('the overcommit ratio must be at least 1')

      const request = {
        ...poolRequest(meta.name),
        overcommitPercent,
        ...sameResource(meta),
      }

      await send(setStoragePoolOvercommit, request)
      return `may provision ${overcommitPercent} % of its size`
    },
  },
  {
    title: 'Uncordon',
    appliesTo: ({ spec }) => spec.cordoned === true,
    done: 'is uncordoned',
    method: 'RestoreStoragePool',
    async run({ meta }, _, { send }) {
      await send(restoreStoragePool, {
        ...poolRequest(meta.name),
        ...sameResource(meta),
      })

      return 'accepts new replicas'
    },
  },
  {
    title: 'Delete lost pool',
    done: 'is deleted',
    method: 'DeleteStoragePool',
    loses: true,
    isForOne: true,
    appliesTo: ({ status }) => status.phase === 'Failed',
    fieldsOf: () => [
      {
        name: 'accept',
        flag: 'accept-data-loss',
        label: 'Accept data loss',
        kind: 'flag',
        hint: 'Gives up the volumes whose only replica is in this pool.',
      },
    ],
    async run({ meta }, { accept }, { send }) {
      await send(deleteStoragePool, {
        ...poolRequest(meta.name),
        lost: true,
        acceptDataLoss: Boolean(accept),
        ...sameResource(meta),
      })

      return 'is given up with its replicas and snapshots; replicated volumes are rebuilt elsewhere'
    },
  },
  {
    title: 'Delete',
    done: 'is deleted',
    isDestructive: true,
    method: 'DeleteStoragePool',
    async run({ meta }, _, { send }) {
      await send(deleteStoragePool, { ...poolRequest(meta.name), ...sameResource(meta) })
      return 'holds no replicas or snapshots'
    },
  },
]
