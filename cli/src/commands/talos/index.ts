/** `keelson talos`: tools for Talos nodes, which have no shell or package manager. */
import type { VerbGroup } from '../../verb/index.ts'
import { apply } from './apply.ts'
import { hardware } from './hardware.ts'
import { patch } from './patch.ts'
import { schematic } from './schematic.ts'
import { upgrade } from './upgrade.ts'

/** The noun. */
export const talos: VerbGroup = {
  name: 'talos',
  summary: 'inspect and configure Talos nodes',
  verbs: [hardware, schematic, patch, apply, upgrade],
}
