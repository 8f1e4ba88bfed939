/**
 * Runs the OVN driver as a process that tests can kill. It receives desired state and sends reports
 * as IPC messages.
 */

import { createLocalRunner } from '@keelson/shared/exec'
import { sameData } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { startRunner } from '../../../reconcile/index.ts'
import { createOvnDriver } from '../driver.ts'
import type { TestAgentConfig, TestAgentInput, TestAgentReport } from './nodes.ts'

const node = JSON.parse(process.argv[2]!) as TestAgentConfig
const log = { debug() {}, info() {}, warn() {} }
const parts = {
  ...node,
  runner: createLocalRunner(),
  datapath: () => 'netdev',
  clusterId: () => 'c1',
}

const runner = startRunner([(context) => createOvnDriver(parts, context)], {
  clock: systemClock,
  rng: seededRng(1),
  log,
  onChange: () => undefined,
})

let document = 0
let said: TestAgentReport | undefined
setInterval(() => {
  const told = { document, observed: runner.observed(), kinds: runner.capabilities() }
  if (said && sameData(said, told)) return

  said = told
  process.send?.(told)
}, 20)
process.on('message', (message) => {
  const { items, number } = message as TestAgentInput
  document = number
  runner.offer(items)
})
process.on('disconnect', () => process.exit())
