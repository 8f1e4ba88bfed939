/** `keelson talos`: tools for Talos nodes, which have no shell or package manager. */
import type { VerbGroup } from '../../verb/index.ts'
import { hardware } from './hardware.ts'
import { patch } from './patch.ts'

/** The noun. */
export const talos: VerbGroup = {
  name: 'talos',
  summary: 'inspect and configure Talos nodes',
  verbs: [hardware, patch],
}
