/** `keelson cluster replication`: settings for automatic replica replacement and resync. */
import type { VerbGroup } from '../../../verb/index.ts'
import { set } from './set.ts'
import { show } from './show.ts'

export const replication: VerbGroup = {
  name: 'replication',
  summary: 'configure automatic replica replacement and resync limits',
  verbs: [show, set],
}
