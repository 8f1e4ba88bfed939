/**
 * Runs the disk tasks in the desired state: locate LEDs and wipes. The desired state can be resent
 * after a disk has new data, so a wipe is recorded before it starts and never repeated. Lit LEDs
 * are recorded so that a restarted agent turns them off.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import type { DesiredDiskTask, ItemPhase, ObservedDiskTask } from '@keelson/shared/model'
import { type Clock, createKeyedQueue, type Timer } from '@keelson/shared/runtime'
import { describeError } from '../../reconcile/index.ts'
import { STOP_GRACE_MS } from './executor.ts'
import { waitAtMost } from './timeout.ts'

/** The node's record of a task. */
export interface DiskTaskRecord {
  readonly id: string
  /** Epoch milliseconds, as in the task. */
  readonly until: number
  /** Begun: progress is unknown if the agent that started the task has exited. */
  readonly state: 'Begun' | 'Done' | 'Failed'
  /** The error message of a failed task. */
  readonly message: string
  /** The LED that the task turned on; see `DiskTools.findLed`. */
  readonly led?: string
}

/** Keeps task records across agent restarts. */
export interface DiskTaskStore {
  list(): Promise<readonly DiskTaskRecord[]>
  read(id: string): Promise<DiskTaskRecord | undefined>
  /** Resolves once the record is durable. */
  write(record: DiskTaskRecord): Promise<void>
  forget(id: string): Promise<void>
}

/** The hardware access of disk tasks. All errors are KeelsonErrors for the administrator. */
export interface DiskTools {
  /** Returns the locate LED of a disk's bay. Throws FAILED_PRECONDITION if none is usable. */
  findLed(diskUid: string): Promise<string>
  /** Turns the LED on or off, even if the disk has since been pulled. */
  setLed(led: string, isLit: boolean): Promise<void>
  /** Destroys the signatures of a disk. Raises FAILED_PRECONDITION when it is in use. */
  wipe(diskUid: string, signal: AbortSignal): Promise<void>
  readonly taskStore: DiskTaskStore
}

/** For nodes that do not support disk operations. */
export const NO_DISK_TOOLS: DiskTools = {
  findLed: rejectUnsupported,
  setLed: rejectUnsupported,
  wipe: rejectUnsupported,
  taskStore: {
    list: async () => [],
    read: async () => undefined,
    write: rejectUnsupported,
    forget: async () => undefined,
  },
}

async function rejectUnsupported(): Promise<never> {
  throw new KeelsonError('FAILED_PRECONDITION', 'this agent does not support disk tasks')
}

export interface DiskTasks {
  /** Starts new tasks. A task that is no longer listed continues until it ends or expires. */
  offer(desiredTasks: readonly DesiredDiskTask[]): void
  /** The status of each task in the last `offer`. */
  observed(): readonly ObservedDiskTask[]
  /** Aborts running wipes. LEDs stay on until the next agent process turns them off. */
  stop(): Promise<void>
}

export interface DiskTasksOptions {
  readonly tools: DiskTools
  readonly clock: Clock
  readonly log: Pick<Logger, 'info' | 'warn'>
  /** Called when a task's status changes. */
  readonly onChange: () => void
}

interface LitLed {
  readonly led: string
  readonly timer: Timer
}

/** LED changes are serialized, so that one task does not turn off an LED that another just lit. */
const LED_QUEUE_KEY = 'leds'
const MAX_CONCURRENT_TASKS = 8

/**
 * Creates the runner for disk tasks, which turn on a disk's locate LED or wipe a disk. The runner
 * also turns off, at their deadlines, the LEDs that the previous agent process left on.
 */
export function createDiskTasks(options: DiskTasksOptions): DiskTasks {
  const { clock, log, onChange, tools } = options
  const { taskStore } = tools
  const tasks = new Map<string, { until: number; observed: ObservedDiskTask }>()
  const litLeds = new Map<string, LitLed>()
  const queue = createKeyedQueue(MAX_CONCURRENT_TASKS)
  const stopping = new AbortController()
  const running = new Set<Promise<void>>()

  function setStatus(id: string, phase: ItemPhase, message = ''): void {
    const task = tasks.get(id)
    if (task === undefined) return

    task.observed = { id, phase, message }
    onChange()
  }

  /**
   * Queues the action of task `id` behind other actions with the same `key`. If the action throws,
   * the task is reported as Failed.
   */
  function enqueue(id: string, key: string, action: () => Promise<void>): void {
    const ended = queue
      .run(key, async () => (stopping.signal.aborted ? undefined : action()))
      .catch((error) => {
        log.warn({ err: error, task: id }, 'disk task failed')
        setStatus(id, 'Failed', describeError(error))
      })
      .finally(() => running.delete(ended))

    running.add(ended)
  }

  /** Turns a disk's locate LED on until the task's deadline, or off if that has passed. */
  async function locate({ diskUid, id, until }: DesiredDiskTask): Promise<void> {
    if (clock.now() >= until) return turnOffLed(id)

    const led = litLeds.get(id)?.led ?? (await tools.findLed(diskUid))
    // Record the LED first, so that it is still turned off if the agent restarts.
    await taskStore.write({ id, until, state: 'Begun', message: '', led })
    scheduleLedOff(id, led, until)

    try {
      await tools.setLed(led, true)
    } catch (error) {
      await turnOffLed(id).catch(() => undefined)
      throw error
    }

    setStatus(id, 'Ready')
  }

  function scheduleLedOff(id: string, led: string, until: number): void {
    litLeds.get(id)?.timer.cancel()
    const timer = clock.after(until - clock.now(), () =>
      enqueue(id, LED_QUEUE_KEY, () => turnOffLed(id)),
    )

    litLeds.set(id, { led, timer })
  }

  /** Ends a locate task. Its LED is turned off unless another task uses the same LED. */
  async function turnOffLed(id: string): Promise<void> {
    const taskLed = litLeds.get(id)
    taskLed?.timer.cancel()
    litLeds.delete(id)

    if (taskLed !== undefined) {
      const isShared = [...litLeds.values()].some(({ led }) => led === taskLed.led)
      if (!isShared) await tools.setLed(taskLed.led, false)

      await taskStore.forget(id)
    }

    setStatus(id, 'Absent')
  }

  /**
   * Wipes a disk at most once per task. A task can be resent after the disk has received new data,
   * so a task that already has a record only reports its earlier result.
   */
  async function wipe({ diskUid, id, until }: DesiredDiskTask): Promise<void> {
    const existingRecord = await taskStore.read(id)
    if (existingRecord !== undefined) return reportRecordedWipe(existingRecord)

    const record: DiskTaskRecord = { id, until, state: 'Begun', message: '' }
    await taskStore.write(record)

    try {
      if (clock.now() >= until) {
        throw new KeelsonError('FAILED_PRECONDITION', 'the disk task expired before it could start')
      }

      await tools.wipe(diskUid, stopping.signal)
    } catch (error) {
      // If this write fails, the next agent reports the wipe as interrupted, which is harmless.
      await taskStore
        .write({ ...record, state: 'Failed', message: describeError(error) })
        .catch(() => undefined)
      throw error
    }

    log.info({ task: id, disk: diskUid }, 'disk wiped')
    await taskStore
      .write({ ...record, state: 'Done' })
      .catch((error) => log.warn({ err: error, task: id }, 'cannot record a completed disk wipe'))
    setStatus(id, 'Ready')
  }

  /** Reports the result of an earlier wipe. A wipe that began but never ended counts as Failed. */
  function reportRecordedWipe({ id, message, state }: DiskTaskRecord): void {
    if (state === 'Done') {
      setStatus(id, 'Ready')
    } else {
      setStatus(
        id,
        'Failed',
        state === 'Failed' ? message : 'the disk task was interrupted; try again',
      )
    }
  }

  /** Schedules turning off each LED that the previous agent process recorded as lit. */
  async function adoptLitLeds(): Promise<void> {
    for (const { id, led, until } of await taskStore.list()) {
      if (led !== undefined) scheduleLedOff(id, led, until)
    }
  }

  void queue
    .run(LED_QUEUE_KEY, adoptLitLeds)
    .catch((error) => log.warn({ err: error }, 'cannot read which locate LEDs are on'))

  return {
    offer(desiredTasks) {
      const desiredIds = new Set(desiredTasks.map(({ id }) => id))
      for (const id of tasks.keys()) {
        if (!desiredIds.has(id)) tasks.delete(id)
      }

      for (const task of desiredTasks) {
        const { id, type, until } = task
        const existing = tasks.get(id)
        // A known wipe never runs again. A known locate task runs again only if its deadline has
        // changed, which is how the coordinator turns an LED off early or keeps it on longer.
        if (existing && (type === 'Wipe' || existing.until === until)) continue

        const observed = existing?.observed ?? { id, phase: 'Pending', message: '' }
        tasks.set(id, { until, observed })
        if (type === 'Locate') enqueue(id, LED_QUEUE_KEY, () => locate(task))
        else enqueue(id, `wipe/${id}`, () => wipe(task))
      }
    },
    observed: () => [...tasks.values()].map(({ observed }) => observed),
    async stop() {
      stopping.abort(new KeelsonError('CANCELLED', 'the agent was stopped; try again'))
      for (const { timer } of litLeds.values()) timer.cancel()
      await waitAtMost(clock, STOP_GRACE_MS, Promise.all(running))
    },
  }
}
