/**
 * `keelson placement policy`: show and set the scheduler's preferences and guarantees as YAML, and
 * list earlier versions.
 */
import type { VerbGroup } from '../../../verb/index.ts'
import { history } from './history.ts'
import { set } from './set.ts'
import { show } from './show.ts'

export const policy: VerbGroup = {
  name: 'policy',
  summary: 'manage placement policies: weights, limits and failover guarantees',
  verbs: [show, set, history],
}
