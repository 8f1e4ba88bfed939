/** `keelson node`: inspect, label, taint, cordon, drain, reboot, enroll and delete nodes. */

import { defineNoun, metricsVerb } from '../../noun/index.ts'
import { add, enroll } from '../setup/index.ts'
import { canReboot } from './can-reboot.ts'
import { confirmOff } from './confirm-off.ts'
import { cordon, uncordon } from './cordon.ts'
import { nodeDefinition } from './definition.ts'
import { drain, restore } from './drain.ts'
import { exportHardware } from './export.ts'
import { hardware } from './hardware.ts'
import { outliers } from './outliers.ts'
import { power } from './power.ts'
import { reboot } from './reboot.ts'
import { revoke } from './revoke.ts'
import { taint } from './taint.ts'
import { unenroll } from './unenroll.ts'
import { upgrade } from './upgrade.ts'
import { witness } from './witness.ts'

/** The noun. */
export const node = defineNoun(
  'manage nodes: enrollment, hardware, labels, maintenance',
  nodeDefinition,
  [
    hardware,
    metricsVerb(nodeDefinition),
    outliers,
    exportHardware,
    taint,
    witness,
    cordon,
    uncordon,
    canReboot,
    reboot,
    drain,
    restore,
    confirmOff,
    power,
    add,
    enroll,
    upgrade,
    unenroll,
    revoke,
  ],
)
