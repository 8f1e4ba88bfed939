/** `keelson volume`: create, inspect, attach, resize, clone, move, repair and delete volumes. */

import { VolumeServiceService } from '@keelson/shared/api'
import { defineNoun, metricsVerbs, protectionVerbs } from '../../noun/index.ts'
import { explainVolume } from '../placement/explain.ts'
import { adopt } from './adopt.ts'
import { attach, detach } from './attach.ts'
import { clone } from './clone.ts'
import { create } from './create.ts'
import { volumeDefinition } from './definition.ts'
import { exportVolume } from './export.ts'
import { foreign } from './foreign.ts'
import { migrate } from './migrate.ts'
import { replica } from './replica/index.ts'
import { resize } from './resize.ts'
import { resolve } from './resolve.ts'
import { sync } from './resync.ts'
import { verify } from './verify.ts'
import { watch } from './watch.ts'

export { copyFlags, copyRequestFields } from './copy-flags.ts'
export { volumeKind } from './kind.ts'
export { snapshotManifest, volumeReady } from './manifest.ts'
export { migrationFlags } from './migrate.ts'
export { placementView } from './placement.ts'
export { waitForVolume } from './wait.ts'

export const volume = defineNoun('manage block volumes and their replicas', volumeDefinition, [
  create,
  watch,
  metricsVerbs(volumeDefinition),
  attach,
  detach,
  resize,
  clone,
  adopt,
  foreign,
  exportVolume,
  migrate,
  replica,
  sync,
  explainVolume,
  verify,
  resolve,
  protectionVerbs('volume', 'data', VolumeServiceService.protectVolume),
])

export { downloadView } from './export.ts'
