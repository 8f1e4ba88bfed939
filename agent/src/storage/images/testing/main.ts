/** Runs the image driver as a process that tests can kill. */

import { join } from 'node:path'
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import type { DesiredItem } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { startRunner } from '../../../reconcile/index.ts'
import { createImageDriver } from '../index.ts'

const directory = process.argv[2]!
const node = {
  runner: createLocalRunner(),
  dataDirectory: join(directory, 'data'),
  deviceDirectory: join(directory, 'devices'),
  readUpload: () => Promise.reject(new Error('nothing was uploaded')),
}

const runner = startRunner([(context) => createImageDriver(node, context)], {
  clock: systemClock,
  rng: seededRng(1),
  log: createLogger({ process: 'agent', level: 'silent' }),
  onChange: () => process.send?.(runner.observed()),
})

process.on('message', (items) => runner.offer(items as DesiredItem[]))
process.on('disconnect', () => process.exit())
