/** `keelson volume replica`: add, migrate and remove replicas. */
import type { VerbGroup } from '../../../verb/index.ts'
import { move } from '../move.ts'
import { add } from './add.ts'
import { remove } from './remove.ts'

export const replica: VerbGroup = {
  name: 'replica',
  summary: 'add, migrate or remove volume replicas',
  verbs: [add, move, remove],
}
