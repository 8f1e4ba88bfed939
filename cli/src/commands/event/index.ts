/** `keelson event`: list and follow cluster events. */
import type { VerbGroup } from '../../verb/index.ts'
import { list } from './list.ts'

export const event: VerbGroup = {
  name: 'event',
  summary: "show the cluster's event log",
  verbs: [list],
}
