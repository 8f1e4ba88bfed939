/** `keelson volume replica`: add and remove replicas. */
import type { VerbGroup } from '../../../verb/index.ts'
import { add } from './add.ts'
import { remove } from './remove.ts'

/** The group. */
export const replica: VerbGroup = {
  name: 'replica',
  summary: 'add or remove volume replicas',
  verbs: [add, remove],
}
