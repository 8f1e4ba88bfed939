/** The page that lists and manages the storage pools of all nodes. */
import { hasUnsavedKey, isLocked, type StoragePool } from '@keelson/shared/model'
import { getStoragePool, listStoragePools } from '@keelson/shared/web'
import { CREATE_POOL, formatLabels, POOL_ACTIONS, poolRequest } from '../actions/index.ts'
import { bytes } from '../format.ts'
import { type StatusLabel, VOLUME_PHASES } from '../status-labels.ts'
import { Conditions, resourcePage } from './resource-list/index.ts'

/** A pool's own name is unique only on its node. */
const withNode = (pool: StoragePool): StoragePool => ({
  ...pool,
  meta: { ...pool.meta, name: `${pool.spec.node}/${pool.meta.name}` },
})

function stateOf(pool: StoragePool): StatusLabel {
  const { spec, status } = pool
  if (isLocked(pool)) return ['bad', 'Locked']
  if (status.phase !== 'Ready') return VOLUME_PHASES[status.phase]

  if (status.conditions.some((condition) => condition.status === 'False')) {
    return ['warn', 'Degraded']
  }

  if (hasUnsavedKey(pool)) return ['warn', 'Key not saved']
  return spec.cordoned ? ['hold', 'Cordoned'] : ['ok', 'Ready']
}

export const Pools = resourcePage({
  page: 'pools',
  title: 'Pools',
  noun: 'pool',
  command: 'pool',
  about: 'A pool stores volumes on one node, in LVM, ZFS or a directory.',
  source: {
    method: listStoragePools,
    on: ['pool', 'volume'],
    rowsOf: ({ storagePools }) => storagePools.map(withNode),
  },
  get: getStoragePool,
  requestOf: poolRequest,
  rowOf: ({ storagePool }) => storagePool && withNode(storagePool),
  stateOf,
  properties: [
    ['Type', ({ spec }) => (spec.encryption ? `${spec.kind}, encrypted` : spec.kind), 'spec.kind'],
    [
      'Free',
      ({ status }) => `${bytes(status.freeBytes)} of ${bytes(status.totalBytes)}`,
      'status.freeBytes',
    ],
    ['Provisioned', ({ status }) => bytes(status.promisedBytes), '-status.promisedBytes'],
    ['Replicas', ({ status }) => status.replicaCount, '-status.replicaCount'],
    ['Path', ({ spec }) => spec.path],
    ['Labels', ({ meta }) => formatLabels(meta.labels).join(', ') || '–'],
  ],
  filters: { node: 'spec.node' },
  orderBy: 'spec.node',
  create: CREATE_POOL,
  actions: POOL_ACTIONS,
  sections: ({ of }: { readonly of: StoragePool }) => <Conditions of={of.status.conditions} />,
})
