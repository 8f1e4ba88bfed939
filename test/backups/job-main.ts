/** Runs the job on stdin against a file pool, in a process that can be killed or measured. */
import { readFileSync, writeFileSync } from 'node:fs'
import { json } from 'node:stream/consumers'
import { createLocalRunner } from '@keelson/shared/exec'
import { createFileDriver } from '../../agent/src/storage/pools/index.ts'
import { type JobReport, type JobSpec, type NodePaths, startJobRunner } from './job-runner.ts'
import { startUsage, type Usage } from './usage.ts'

/** The process's input. */
export interface JobRequest {
  readonly paths: NodePaths
  readonly uid: string
  readonly spec: JobSpec
}

/** The process's output. */
export interface JobOutcome extends Usage {
  readonly report: JobReport
  readonly memoryGrowthBytes: number
}

function peakMemoryBytes(): number {
  return 1024 * Number(/VmHWM:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1])
}

const { paths, spec, uid } = (await json(process.stdin)) as JobRequest
await using runner = startJobRunner(
  createFileDriver({ ...paths, runner: createLocalRunner() }),
  paths,
)
// Resets the peak to the current resident size.
writeFileSync('/proc/self/clear_refs', '5')
const idleBytes = peakMemoryBytes()
const usage = startUsage()
runner.offer({ [uid]: spec })
const report = await runner.until(uid)
const outcome: JobOutcome = { ...usage(), report, memoryGrowthBytes: peakMemoryBytes() - idleBytes }
process.stdout.write(JSON.stringify(outcome))
