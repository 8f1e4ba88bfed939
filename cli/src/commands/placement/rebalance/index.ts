/** `keelson placement rebalance`: plan, apply, show, pause and resume rebalances. */
import type { VerbGroup } from '../../../verb/index.ts'
import { apply } from './apply.ts'
import { pause, resume } from './pause.ts'
import { plan } from './plan.ts'
import { show } from './show.ts'

export const rebalance: VerbGroup = {
  name: 'rebalance',
  summary: 'rebalance VMs and replicas across nodes',
  verbs: [plan, apply, show, pause, resume],
}
