/** `keelson volume replica`: one copy more, one copy less. */
import type { VerbGroup } from '../../../verb/index.ts'
import { add } from './add.ts'
import { remove } from './remove.ts'

/** The group. */
export const replica: VerbGroup = {
  name: 'replica',
  summary: 'add or remove volume replicas',
  verbs: [add, remove],
}
