/** Defines the dialogs that adopt and delete the foreign volumes of a pool. */
import type { StoragePool } from '@keelson/shared/model'
import { adoptVolume, deleteForeignVolume } from '@keelson/shared/web'
import { bytes, countWithNoun } from '../format.ts'
import type { Action, Field } from './action.ts'

/** A pool lists a foreign volume as "volume NAME (UID)". */
const ENTRY = /^volume \S+ \((.+)\)$/

const entriesOf = ({ status }: StoragePool): string[] =>
  status.foreignFiles.filter((entry) => ENTRY.test(entry))

const uidOf = (entry = ''): string => ENTRY.exec(entry)?.[1] ?? ''

function sourceField(pools: readonly StoragePool[]): Field {
  const options = pools.flatMap(entriesOf)
  const label = 'Foreign volume'
  return { name: 'source', label, kind: 'choice', options, initial: options[0] ?? '' }
}

const adopt: Action<StoragePool> = {
  title: 'Adopt foreign volume',
  done: 'has a volume adopted',
  method: 'AdoptVolume',
  isForOne: true,
  appliesTo: (pool) => entriesOf(pool).length > 0,
  fieldsOf: (pools) => [
    sourceField(pools),
    { name: 'name', label: 'Name of the new volume', kind: 'text' },
    { name: 'tenant', label: 'Tenant', kind: 'text', hint: 'Leave empty for no tenant.' },
  ],
  async run(_, { name = '', source, tenant = '' }, { send }) {
    const { copy } = await send(adoptVolume, { source: uidOf(source), name, tenant })
    const { node, pool, sizeBytes } = copy!
    return `${name}, ${bytes(sizeBytes)}, from the newest copy, in ${node}/${pool}`
  },
}

const remove: Action<StoragePool> = {
  title: 'Delete foreign volume',
  done: 'has a foreign volume deleted',
  method: 'DeleteForeignVolume',
  loses: true,
  isForOne: true,
  appliesTo: (pool) => entriesOf(pool).length > 0,
  fieldsOf: (pools) => [sourceField(pools)],
  async run({ spec }, { source }, { send }) {
    const request = { source: uidOf(source), node: spec.node }
    const { foreignVolume } = await send(deleteForeignVolume, request)
    const { copies, name } = foreignVolume!
    const snapshots = countWithNoun(copies[0]?.snapshots ?? 0, 'snapshot')
    return `this copy of ${name} is lost, with ${snapshots}`
  },
}

/** For the pools that hold foreign volumes. */
export const FOREIGN_VOLUME_ACTIONS: readonly Action<StoragePool>[] = [adopt, remove]
