/** Spreads seeds over worker threads, each of which runs this module. */
import { once } from 'node:events'
import { parentPort, Worker } from 'node:worker_threads'
import { MIXES } from './mixes.ts'
import type { Verdict } from './simulate.ts'

/** One seed to run. */
export interface Task {
  readonly mix: string
  readonly seed: number
  readonly faultMs: number
}

/** Runs `jobs` tasks at a time, and passes on each verdict as it arrives. */
export async function runTasks(
  tasks: readonly Task[],
  jobs: number,
  onVerdict: (seed: number, verdict: Verdict) => void,
): Promise<void> {
  const queue = tasks.values()

  async function runHere(): Promise<void> {
    for (const task of queue) onVerdict(task.seed, await runTask(task))
  }

  async function runInWorker(): Promise<void> {
    const worker = new Worker(import.meta.filename)
    for (const task of queue) {
      worker.postMessage(task)
      const [verdict] = await once(worker, 'message')
      onVerdict(task.seed, verdict)
    }

    await worker.terminate()
  }

  const workers = Math.min(jobs, tasks.length) - 1
  await Promise.all([runHere(), ...Array.from({ length: workers }, runInWorker)])
}

function runTask({ faultMs, mix, seed }: Task): Promise<Verdict> {
  return MIXES[mix]!(seed, faultMs)
}

parentPort?.on('message', async (task: Task) => parentPort?.postMessage(await runTask(task)))
