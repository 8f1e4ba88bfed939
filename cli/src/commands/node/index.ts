/** `keelson node`: inspect, label, taint, cordon, drain, reboot, enroll and delete nodes. */

import { defineNoun, metricsVerbs } from '../../noun/index.ts'
import { defineGroup } from '../../verb/index.ts'
import { add } from '../setup/index.ts'
import { confirmOff } from './confirm-off.ts'
import { cordon, uncordon } from './cordon.ts'
import { nodeDefinition } from './definition.ts'
import { drain, restore } from './drain.ts'
import { exportHardware } from './export.ts'
import { hardware } from './hardware.ts'
import { maintenance } from './maintenance.ts'
import { outliers } from './outliers.ts'
import { power } from './power.ts'
import { reboot } from './reboot.ts'
import { revoke } from './revoke.ts'
import { taint } from './taint.ts'
import { unenroll } from './unenroll.ts'
import { update } from './update.ts'
import { upgrade } from './upgrade.ts'

export const node = defineNoun(
  'manage nodes: enrollment, hardware, labels, maintenance',
  nodeDefinition,
  [
    defineGroup('hardware', "show a node's hardware", [hardware]),
    metricsVerbs(nodeDefinition),
    defineGroup('outlier', 'find nodes that differ from others of their model', [outliers]),
    exportHardware,
    taint,
    update,
    cordon,
    uncordon,
    maintenance,
    reboot,
    drain,
    restore,
    confirmOff,
    power,
    add,
    upgrade,
    unenroll,
    revoke,
  ],
)
