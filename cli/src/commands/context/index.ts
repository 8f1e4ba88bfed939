/** `keelson context`: manage the clusters and credentials in the context file. */
import { defineGroup } from '../../verb/index.ts'
import { trust } from '../cluster/ca/index.ts'
import { create, remove, use } from './change.ts'
import { list, show } from './read.ts'

export const context = defineGroup('context', 'list clusters and switch between them', [
  list,
  show,
  use,
  create,
  trust,
  remove,
])
