/**
 * Holding back writes for a moment, so that every host can keep the same state of several volumes.
 * The end comes by itself: a timer of this process resumes, with commands that wait for nothing
 * else, and a process that starts anew resumes what its predecessor left behind.
 */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { DrbdContext } from './context.ts'
import type { SuspendLease } from './driver.ts'
import type { ResourceRecord } from './records.ts'

const LOOK_MS = 100
const RETRY_MS = 1_000

/** Writes that are held back by this process. */
export interface Suspensions {
  /** See `ReplicationDriver.suspend`. */
  begin(uids: readonly string[], leaseMs: number): Promise<SuspendLease>
  /** Lets writes go on that nobody here holds back; new holds wait for it. */
  resumeLeftOver(): void
  /** Lets all go on. */
  end(): Promise<void>
}

/** No writes are held back yet. */
export function createSuspensions(context: DrbdContext): Suspensions {
  const held = new Map<string, number>()
  const leases = new Set<() => Promise<boolean>>()
  /** Ends of what a predecessor held back, by uid. */
  const leftOver = new Map<string, Promise<void>>()

  const resume = async (record: ResourceRecord): Promise<void> => {
    const count = (held.get(record.uid) ?? 1) - 1
    if (count > 0) held.set(record.uid, count)
    else held.delete(record.uid)
    if (count <= 0) await resumeIo(context, record)
  }

  /** The lease may end while the kernel is being asked, and be obeyed before the question is. */
  const suspendIo = async (record: ResourceRecord): Promise<void> => {
    try {
      await leftOver.get(record.uid)
      // What a file system on it has not written yet belongs to the moment, too.
      const tools = await context.toolsWhileStill(record.minor)
      await tools.setup(['suspend-io', String(record.minor)])
    } finally {
      if (!held.has(record.uid)) await resumeIo(context, record)
    }
  }

  return {
    async begin(uids, leaseMs) {
      const records = uids.map((uid) => findRecord(context, uid))
      let expired = false
      const taken: ResourceRecord[] = []
      const letGo = async (): Promise<boolean> => {
        if (!leases.delete(letGo)) return !expired
        timer.cancel()
        await Promise.all(taken.map(resume))
        return true
      }
      const timer = context.clock.after(leaseMs, () => {
        if (!leases.has(letGo)) return
        void letGo()
        expired = true
        context.warn(`writes of ${uids.length} volume(s) go on: the time to hold them is over`)
      })
      leases.add(letGo)
      try {
        for (const record of records) {
          if (!leases.has(letGo)) break
          taken.push(record)
          held.set(record.uid, (held.get(record.uid) ?? 0) + 1)
          await suspendIo(record)
        }
        while (!expired && !(await isWritten(context, records))) await sleep(context.clock, LOOK_MS)
      } catch (error) {
        await letGo()
        throw error
      }
      if (expired)
        throw new KeelsonError(
          'DEADLINE_EXCEEDED',
          `writes were still under way after ${leaseMs / 1_000} s`,
        )
      return { resume: letGo }
    },
    resumeLeftOver() {
      const { records, watch } = context
      for (const record of records.all())
        if (!held.has(record.uid) && watch.find(record.name)?.suspended.includes('user'))
          leftOver.set(record.uid, resumeIo(context, record))
    },
    async end() {
      await Promise.all([...[...leases].map((letGo) => letGo()), ...leftOver.values()])
    },
  }
}

/** Tries until the kernel has agreed: nothing else would ever let the writes go on. */
async function resumeIo(context: DrbdContext, record: ResourceRecord): Promise<void> {
  const { tools, watch, clock, warn } = context
  for (;;) {
    try {
      await tools.setup(['resume-io', String(record.minor)])
      return
    } catch (error) {
      if (watch.isComplete() && !watch.find(record.name)?.suspended.includes('user')) return
      warn(`writes of volume ${record.name} do not go on yet: ${errorChain(error)}`)
      await sleep(clock, RETRY_MS)
    }
  }
}

/** Whether nothing is on its way to any disk. */
async function isWritten(
  { watch }: DrbdContext,
  records: readonly ResourceRecord[],
): Promise<boolean> {
  await watch.refresh(records.length === 1 ? records[0]?.name : undefined)
  return records.every(({ name }) => {
    const resource = watch.find(name)
    const isStill = resource?.peers.every((peer) => peer.inFlight === 0)
    return resource?.device?.lowerPending === 0 && isStill
  })
}

function findRecord({ records, watch }: DrbdContext, uid: string): ResourceRecord {
  const record = records.get(uid)
  if (record !== undefined && watch.find(record.name) !== undefined) return record
  throw new KeelsonError('NOT_FOUND', `volume ${uid} has no replicated device here`)
}
