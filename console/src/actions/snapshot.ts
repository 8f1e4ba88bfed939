/** Defines the dialogs that restore, roll back to and delete volume snapshots. */
import { localName, type Snapshot } from '@keelson/shared/model'
import { deleteSnapshot, restoreSnapshot, rollbackSnapshot } from '@keelson/shared/web'
import { bytes } from '../format.ts'
import type { Action } from './action.ts'
import { sameResource } from './preconditions.ts'

export const SNAPSHOT_ACTIONS: readonly Action<Snapshot>[] = [
  {
    title: 'Restore',
    done: 'is restored',
    method: 'RestoreSnapshot',
    isForOne: true,
    fieldsOf: ([snapshot]) => [
      {
        name: 'volume',
        label: 'Name of the new volume',
        kind: 'text',
        initial: `${localName(snapshot?.meta.name ?? '').slice(0, 54)}-restored`,
      },
    ],
    async run({ meta, status }, { volume = '' }, { send }) {
      await send(restoreSnapshot, { snapshot: meta.name, volume, ...sameResource(meta) })
      return `new volume ${volume}, ${bytes(status.sizeBytes)}`
    },
  },
  {
    title: 'Roll back',
    done: 'is rolled back',
    method: 'RollbackSnapshot',
    loses: true,
    async run({ meta, spec }, _, { requestId = '', send }) {
      await send(rollbackSnapshot, {
        snapshot: meta.name,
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
    loses: true,
    async run({ meta }, _, { send }) {
      await send(deleteSnapshot, { name: meta.name, ...sameResource(meta) })
      return 'permanently deleted'
    },
  },
]
