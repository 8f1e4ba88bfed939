/** `keelson cluster token`: manage API tokens. */
import type { VerbGroup } from '../../../verb/index.ts'
import { create } from './create.ts'
import { remove } from './delete.ts'
import { list } from './list.ts'

export const token: VerbGroup = {
  name: 'token',
  summary: 'manage API tokens',
  verbs: [create, list, remove],
}
