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
let isCutOff = false
const parts = {
  ...node,
  runner: createLocalRunner(),
  datapath: () => 'netdev',
  clusterId: () => 'c1',
  peers: () => ['a', 'b'].map((name) => ({ node: name, address: name })),
  probe: async () => !isCutOff,
}

const runner = startRunner([(context) => createOvnDriver(parts, context)], {
  clock: systemClock,
  rng: seededRng(1),
  log,
  cluster: {
    isCoordinatorConnected: () => !isCutOff,
    standings: () => new Map(),
    findApart: async () => undefined,
  },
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
  const input = message as TestAgentInput
  const { items, number } = input
  document = number
  isCutOff = input.isCutOff
  runner.offer(items)
})
process.on('disconnect', () => process.exit())
