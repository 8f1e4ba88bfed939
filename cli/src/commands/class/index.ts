/** `keelson class`: manage storage classes. */

import { defineNoun } from '../../noun/index.ts'
import { create } from './create.ts'
import { classKind } from './kind.ts'
import { limit } from './limit.ts'

export const storageClass = defineNoun(
  'manage storage classes',
  {
    resource: 'StorageClass',
    kind: classKind,
    title: 'storage classes',
    example: 'replicated',
    show: { summary: 'show a storage class' },
    remove: { summary: 'delete a storage class that no volume uses' },
    manifest: { spec: 'completed' },
  },
  [create, limit],
)
