/**
 * Runs the VM driver as a process that tests can kill. It receives desired state and sends reports
 * as IPC messages.
 */
import { flushCompileCache } from 'node:module'
import { createLocalRunner } from '@keelson/shared/exec'
import { createLogger } from '@keelson/shared/logging'
import { sameData } from '@keelson/shared/model'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { type ClusterView, type PauseLease, startRunner } from '../../reconcile/index.ts'
import { createVmDriver } from '../driver.ts'
import { isVmProcess } from '../process.ts'
import { openVmRecordStore } from '../records.ts'
import type { VmDriverDeps } from '../services.ts'
import type { TestAgentInput, TestAgentReport } from './agent.ts'

// Node.js would write the cache at exit, which a killed process never reaches.
flushCompileCache()

const node = JSON.parse(process.argv[2]!) as Omit<VmDriverDeps, 'runner'>
const level = process.env.KEELSON_LOG_LEVEL === 'debug' ? 'debug' : 'silent'
const log = createLogger({ process: 'agent', level })
let input: TestAgentInput | undefined
/** The sequence number of the latest input from the test that has taken effect. */
let appliedInputNumber = 0
let lastReport: TestAgentReport | undefined
let pause: PauseLease | undefined
let thaw: (() => void) | undefined

const cluster: ClusterView = {
  isCoordinatorConnected: () => input?.isCoordinatorConnected ?? false,
  async findApart(volumes, target) {
    const { apart = [], apartOnceGone = [], items = [] } = input ?? {}
    const uid = items[0]?.uid ?? ''
    const { pid } = await openVmRecordStore(node.notesDirectory).read(uid)
    const isGone = pid !== undefined && !(await isVmProcess(uid, pid, node.sysroot))
    const disconnected = isGone ? [...apart, ...apartOnceGone] : apart
    const volume = volumes.find((name) => disconnected.includes(name))
    return volume && `volume ${volume} is not connected to ${target}, or not primary there`
  },
  standings() {
    const defaults = { peerVerdict: 'Given', isUsable: true, sizeBytes: 0 } as const
    const overrides = Object.entries(input?.standings ?? {})
    return new Map(overrides.map(([name, access]) => [name, { ...defaults, ...access }]))
  },
}

const runner = startRunner(
  [(context) => createVmDriver({ ...node, runner: createLocalRunner() }, context)],
  { clock: systemClock, rng: seededRng(1), log, cluster, onChange: () => setImmediate(sendReport) },
)

/**
 * Sends the VMs' statuses and the driver's capabilities to the test, unless nothing has changed.
 * `document` tells the test which of its inputs the report reflects.
 */
function sendReport(): void {
  const report = {
    document: appliedInputNumber,
    observed: runner.observed(),
    kinds: runner.capabilities(),
  }
  if (lastReport && sameData(lastReport, report)) return

  lastReport = report
  log.debug({ ...report }, 'told')
  process.send?.(report)
}

setInterval(sendReport, 200)
process.on('message', async (message: TestAgentInput) => {
  input = message
  runner.offer(message.items)
  runner.volumesChanged()
  await pause?.resume()
  thaw?.()
  thaw = message.still.length > 0 ? await runner.quiesce(message.still) : undefined
  pause = message.pauseMs ? await runner.pause(message.still, message.pauseMs) : undefined
  appliedInputNumber = Math.max(appliedInputNumber, message.number)
  sendReport()
})
process.on('disconnect', () => process.exit())
