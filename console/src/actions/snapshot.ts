/** Defines the dialogs that restore, roll back to and delete volume snapshots. */
import { localName, type Snapshot } from '@keelson/shared/model'
import { callApi, deleteSnapshot, restoreSnapshot, rollbackSnapshot } from '@keelson/shared/web'
import { bytes } from '../format.ts'
import { cli } from '../forms/index.ts'
import type { Action } from './action.ts'
import { sameResource } from './preconditions.ts'

export const SNAPSHOT_ACTIONS: readonly Action<Snapshot>[] = [
  {
    title: 'Restore',
    done: 'is restored',
    method: 'RestoreSnapshot',
    commandOf: ({ meta }, { volume }) => cli('snapshot restore', [meta.name], { name: volume }),
    isForOne: true,
    fieldsOf: ([snapshot]) => [
      {
        name: 'volume',
        label: 'Name of the new volume',
        kind: 'text',
        initial: `${localName(snapshot?.meta.name ?? '').slice(0, 54)}-restored`,
      },
    ],
    async run({ meta, status }, { volume = '' }, dryRun) {
      await callApi(restoreSnapshot, { snapshot: meta.name, volume, dryRun, ...sameResource(meta) })
      return `new volume ${volume}, ${bytes(status.sizeBytes)}`
    },
  },
  {
    title: 'Roll back',
    done: 'is rolled back',
    method: 'RollbackSnapshot',
    commandOf: ({ meta }) => cli('snapshot rollback', [meta.name]),
    loses: true,
    async run({ meta, spec }, _, dryRun, { requestId = '' }) {
      await callApi(rollbackSnapshot, {
        snapshot: meta.name,
        dryRun,
        requestId,
        ...sameResource(meta),
      })

      return `data written to ${spec.volume} after the snapshot is lost`
    },
  },
  {
    title: 'Delete',
    done: 'is deleted',
    method: 'DeleteSnapshot',
    commandOf: ({ meta }) => cli('snapshot delete', [meta.name]),
    loses: true,
    async run({ meta }, _, dryRun) {
      await callApi(deleteSnapshot, { name: meta.name, dryRun, ...sameResource(meta) })
      return 'permanently deleted'
    },
  },
]
