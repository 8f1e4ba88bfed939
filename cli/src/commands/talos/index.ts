/** `keelson talos`: tools for Talos nodes, which have no shell or package manager. */
import { defineGroup, type VerbGroup } from '../../verb/index.ts'
import { apply } from './apply.ts'
import { hardware } from './hardware.ts'
import { init } from './init/index.ts'
import { patch } from './patch.ts'
import { schematic } from './schematic.ts'
import { upgrade } from './upgrade.ts'

export const talos: VerbGroup = {
  name: 'talos',
  summary: 'set up, inspect and configure Talos nodes',
  verbs: [
    init,
    defineGroup('hardware', 'inspect a node that has no agent', [hardware]),
    defineGroup('schematic', 'generate an Image Factory schematic', [schematic]),
    defineGroup('patch', 'generate a machine configuration patch', [patch]),
    apply,
    upgrade,
  ],
}
