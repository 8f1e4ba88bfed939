/** The dialogs for the steps of a disk replacement. */
import type { Disk, StoragePool } from '@keelson/shared/model'
import { createStoragePool, deleteStoragePool, drainDisk, wipeDisk } from '@keelson/shared/web'
import { type Action, type Managed, useFreeDisks } from '../../actions/index.ts'
import { bytes, countWithNoun } from '../../format.ts'
import { type Replacement, recreatedSpec } from './replacement-progress.ts'

/** The subject of an action. Requests use the UID, because a new disk can get the same name. */
export type DiskRow = Managed & Pick<Disk, 'disk' | 'node'>

export function diskRow({ disk, node }: Pick<Disk, 'disk' | 'node'>): DiskRow {
  return { disk, node, meta: { name: `${node}/${disk.kernelName}` } }
}

/** Moves all replicas out of the disk's pool. */
export const DRAIN_DISK: Action<DiskRow> = {
  title: 'Drain',
  done: 'started',
  method: 'DrainDisk',
  async run({ disk, node }, _, { dryRun, send }) {
    const plan = await send(drainDisk, { node, disk: disk.uid })
    const blockers = plan.blockers.map(({ reason, subject }) => `${subject} cannot move: ${reason}`)
    if (dryRun && blockers.length > 0) throw new Error(blockers.join('; '))

    const moves = `moves ${countWithNoun(plan.steps.length, 'replica')} (${bytes(plan.copyBytes)}) out of pool ${plan.pool}`
    return [moves, ...blockers].join('; ')
  },
}

/** Erases a disk that nothing uses, such as a second-hand replacement. */
export const WIPE_DISK: Action<DiskRow> = {
  title: 'Wipe',
  done: 'started',
  method: 'WipeDisk',
  loses: true,
  async run({ disk, node }, _, { send }) {
    await send(wipeDisk, { node, disk: disk.uid })
    return `with the serial number ${disk.serial ?? 'unknown'} loses all its data`
  },
}

export const DELETE_DRAINED_POOL: Action<StoragePool> = {
  title: 'Delete pool',
  done: 'deleted',
  method: 'DeleteStoragePool',
  async run({ meta: { name, uid }, spec: { node } }, _, { send }) {
    await send(deleteStoragePool, { name, node, expectedUid: uid })
    return 'holds no replicas or snapshots'
  },
}

/** Creates the pool again, with its labels and settings. */
export function recreatePoolAction(old: Replacement): Action<StoragePool> {
  const { labels, name } = old.pool.meta

  return {
    title: 'Recreate pool',
    done: 'created',
    method: 'CreateStoragePool',
    preset: { node: old.pool.spec.node },
    fieldsOf: () => [
      { name: 'disk', label: 'New disk', kind: 'choice', required: true, useOptions: useFreeDisks },
    ],
    async run(_, { disk = '' }, { send }) {
      const request = { name, labels, spec: recreatedSpec(old, disk) }
      const { diskPlans } = await send(createStoragePool, request)
      const unusable = diskPlans.find(({ problem }) => problem)
      if (unusable) throw new Error(`${unusable.disk}: ${unusable.problem}`)

      return diskPlans.map((plan) => `${plan.disk} ${plan.action}`).join('; ') || `uses ${disk}`
    },
  }
}
