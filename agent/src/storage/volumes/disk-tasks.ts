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
  /** Why it failed. */
  readonly message: string
  /** What it lit, see `DiskTools.findLed`. */
  readonly led?: string
}

/** Keeps task records across agent restarts. */
export interface DiskTaskStore {
  list(): Promise<readonly DiskTaskRecord[]>
  read(id: string): Promise<DiskTaskRecord | undefined>
  /** The note is on the disk when the promise resolves. */
  write(note: DiskTaskRecord): Promise<void>
  forget(id: string): Promise<void>
}

/** What disk tasks are carried out with. All errors are KeelsonErrors for the operator. */
export interface DiskTools {
  /** Names the locate LED of a disk's bay. Raises FAILED_PRECONDITION when none can be lit. */
  findLed(diskUid: string): Promise<string>
  /** Lights the LED of that name, or puts it out; also when the disk was pulled meanwhile. */
  setLed(led: string, isLit: boolean): Promise<void>
  /** Destroys the signatures of a disk. Raises FAILED_PRECONDITION when it is in use. */
  wipe(diskUid: string, signal: AbortSignal): Promise<void>
  readonly notes: DiskTaskStore
}

/** For nodes that do not support disk operations. */
export const NO_DISK_TOOLS: DiskTools = {
  findLed: refuse,
  setLed: refuse,
  wipe: refuse,
  notes: {
    list: async () => [],
    read: async () => undefined,
    write: refuse,
    forget: async () => undefined,
  },
}

async function refuse(): Promise<never> {
  throw new KeelsonError('FAILED_PRECONDITION', 'this agent does not support disk tasks')
}

/** Carries out disk tasks. */
export interface DiskTasks {
  /** Begins what is new. What is not named any more goes on until its time is over. */
  offer(wanted: readonly DesiredDiskTask[]): void
  /** How each task of the last offer fares. */
  observed(): readonly ObservedDiskTask[]
  /** Stops a wipe under way. What is lit stays lit; the next agent puts it out. */
  stop(): Promise<void>
}

export interface DiskTasksOptions {
  readonly tools: DiskTools
  readonly clock: Clock
  readonly log: Pick<Logger, 'info' | 'warn'>
  /** Called when a task fares differently. */
  readonly onChange: () => void
}

interface LitLed {
  readonly led: string
  readonly timer: Timer
}

/** LED changes are serialized, so that one task does not turn off an LED that another just lit. */
const LEDS = 'leds'
const TASKS_AT_ONCE = 8

/** Starts with the LEDs that the agent before left lit. */
export function createDiskTasks(options: DiskTasksOptions): DiskTasks {
  const { clock, log, onChange, tools } = options
  const { notes } = tools
  const tasks = new Map<string, { until: number; observed: ObservedDiskTask }>()
  const lit = new Map<string, LitLed>()
  const queue = createKeyedQueue(TASKS_AT_ONCE)
  const stopping = new AbortController()
  const running = new Set<Promise<void>>()

  function tell(id: string, phase: ItemPhase, message = ''): void {
    const task = tasks.get(id)
    if (task === undefined) return

    task.observed = { id, phase, message }
    onChange()
  }

  /** Runs a part of a task in its turn; what it raises is how the task fares. */
  function begin(id: string, key: string, act: () => Promise<void>): void {
    const ended = queue
      .run(key, async () => (stopping.signal.aborted ? undefined : act()))
      .catch((error) => {
        log.warn({ err: error, task: id }, 'disk task failed')
        tell(id, 'Failed', describeError(error))
      })
      .finally(() => running.delete(ended))

    running.add(ended)
  }

  async function locate({ diskUid, id, until }: DesiredDiskTask): Promise<void> {
    if (clock.now() >= until) return putOut(id)

    const led = lit.get(id)?.led ?? (await tools.findLed(diskUid))
    await notes.write({ id, until, state: 'Begun', message: '', led })
    keepLit(id, led, until)

    try {
      await tools.setLed(led, true)
    } catch (error) {
      await putOut(id).catch(() => undefined)
      throw error
    }

    tell(id, 'Ready')
  }

  function keepLit(id: string, led: string, until: number): void {
    lit.get(id)?.timer.cancel()
    const timer = clock.after(until - clock.now(), () => begin(id, LEDS, () => putOut(id)))
    lit.set(id, { led, timer })
  }

  async function putOut(id: string): Promise<void> {
    const own = lit.get(id)
    own?.timer.cancel()
    lit.delete(id)

    if (own !== undefined) {
      const isShared = [...lit.values()].some(({ led }) => led === own.led)
      if (!isShared) await tools.setLed(own.led, false)

      await notes.forget(id)
    }

    tell(id, 'Absent')
  }

  async function wipe({ diskUid, id, until }: DesiredDiskTask): Promise<void> {
    const before = await notes.read(id)
    if (before !== undefined) return tellNoted(before)

    const note: DiskTaskRecord = { id, until, state: 'Begun', message: '' }
    await notes.write(note)

    try {
      if (clock.now() >= until) {
        throw new KeelsonError('FAILED_PRECONDITION', 'the disk task expired before it could start')
      }

      await tools.wipe(diskUid, stopping.signal)
    } catch (error) {
      // Without this the next agent would call it broken off, which is no worse.
      await notes
        .write({ ...note, state: 'Failed', message: describeError(error) })
        .catch(() => undefined)
      throw error
    }

    log.info({ task: id, disk: diskUid }, 'disk wiped')
    await notes
      .write({ ...note, state: 'Done' })
      .catch((error) => log.warn({ err: error, task: id }, 'a wipe that was done is not noted'))
    tell(id, 'Ready')
  }

  function tellNoted({ id, message, state }: DiskTaskRecord): void {
    if (state === 'Done') {
      tell(id, 'Ready')
    } else {
      tell(id, 'Failed', state === 'Failed' ? message : 'the disk task was interrupted; try again')
    }
  }

  /** Takes over the previous agent's LEDs, regardless of the desired state. */
  async function takeOver(): Promise<void> {
    for (const { id, led, until } of await notes.list()) {
      if (led !== undefined) keepLit(id, led, until)
    }
  }

  void queue
    .run(LEDS, takeOver)
    .catch((error) => log.warn({ err: error }, 'which LEDs are lit is not known'))

  return {
    offer(wanted) {
      const named = new Set(wanted.map(({ id }) => id))
      for (const id of tasks.keys()) {
        if (!named.has(id)) tasks.delete(id)
      }

      for (const task of wanted) {
        const { id, type, until } = task
        const known = tasks.get(id)
        // Turning an LED off or extending its time changes the task's deadline.
        if (known && (type === 'Wipe' || known.until === until)) continue

        const observed = known?.observed ?? { id, phase: 'Pending', message: '' }
        tasks.set(id, { until, observed })
        if (type === 'Locate') begin(id, LEDS, () => locate(task))
        else begin(id, `wipe/${id}`, () => wipe(task))
      }
    },
    observed: () => [...tasks.values()].map(({ observed }) => observed),
    async stop() {
      stopping.abort(new KeelsonError('CANCELLED', 'the agent was stopped; try again'))
      for (const { timer } of lit.values()) timer.cancel()
      await waitAtMost(clock, STOP_GRACE_MS, Promise.all(running))
    },
  }
}
