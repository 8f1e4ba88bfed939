/** The page that lists and manages storage classes. */
import { getStorageClass, listStorageClasses } from '@keelson/shared/web'
import { CLASS_ACTIONS, CREATE_CLASS } from '../actions/index.ts'
import { diskLimits, humanizeName } from '../format.ts'
import { resourcePage } from './resource-list/index.ts'

export const Classes = resourcePage({
  page: 'classes',
  title: 'Storage classes',
  noun: 'storage class',
  command: 'class',
  about: 'A storage class sets the replicas, pools and I/O limits of its volumes.',
  source: {
    method: listStorageClasses,
    on: ['class'],
    rowsOf: ({ storageClasses }) => storageClasses,
  },
  get: getStorageClass,
  rowOf: ({ storageClass }) => storageClass,
  properties: [
    ['Replicas', ({ spec }) => spec.replicas, '-spec.replicas'],
    ['VM disk limits', ({ spec }) => diskLimits(spec.vmDiskLimits)],
    [
      'Pools',
      ({ spec }) =>
        [spec.pool, ...spec.poolKinds, spec.poolSelector, spec.encrypted && 'encrypted']
          .filter(Boolean)
          .join(', ') || 'any',
    ],
    ['Failure domains', ({ spec }) => humanizeName(spec.failureDomainMode)],
    ['Access', ({ spec }) => spec.access ?? 'Local'],
    ['File system', ({ spec }) => spec.filesystem || 'none'],
  ],
  create: CREATE_CLASS,
  actions: CLASS_ACTIONS,
})
