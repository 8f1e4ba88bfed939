/** `keelson disk`: inspect, locate, drain, wipe and replace physical disks. */
import type { VerbGroup } from '../../verb/index.ts'
import { adopt } from './adopt.ts'
import { drain, restore } from './drain.ts'
import { list } from './list.ts'
import { locate } from './locate.ts'
import { replace } from './replace.ts'
import { show } from './show.ts'
import { wipe } from './wipe.ts'

export const disk: VerbGroup = {
  name: 'disk',
  summary: 'inspect, locate and replace physical disks',
  verbs: [list, show, locate, replace, drain, restore, adopt, wipe],
}
