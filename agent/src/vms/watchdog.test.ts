import { type ChildProcess, spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { createLogger } from '@keelson/shared/logging'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import type { RunPermission } from './plan-context.ts'
import { WATCHDOG_MS } from './plan-fencing.ts'
import { openVmRecordStore } from './records.ts'
import { createWatchdog } from './watchdog.ts'

interface Guest {
  readonly uid: string
  readonly process: ChildProcess
  readonly right: RunPermission
  readonly isForeign: boolean
}

/** A stopped process with QEMU's name argument, whose volume lost quorum at time 0. */
async function hungGuest(change: Partial<RunPermission> = {}, isForeign = false): Promise<Guest> {
  const uid = randomUUID()
  const process = spawn('sh', ['-c', 'echo; kill -STOP $$', `guest=${uid},debug-threads=on`])
  onTestFinished(() => void process.kill('SIGKILL'))
  await once(process.stdout, 'data')
  const lost = { consent: 'Refused', refusedSince: 0, volume: 'root', isHeard: false } as const
  return { uid, process, isForeign, right: { ...lost, after: undefined, ...change } }
}

it('kills only the overdue VMs, although they hang and the work queue is blocked', async () => {
  const spared = await Promise.all([
    hungGuest({ isHeard: true }),
    hungGuest({ refusedSince: 1 }),
    hungGuest({ consent: 'Given', refusedSince: undefined }),
    hungGuest({}, true),
  ])
  const overdue = await Promise.all(Array.from({ length: 6 }, () => hungGuest()))
  const guests = new Map([...spared, ...overdue].map((guest) => [guest.uid, guest]))
  const clock = createFakeClock({ now: 0 })
  const watchdog = createWatchdog(guests, {
    clock,
    log: createLogger({ process: 'agent', level: 'silent' }),
    rights: { of: (uid) => guests.get(uid)?.right },
    notebook: openVmRecordStore('/nonexistent'),
    sysroot: '/',
    run: () => new Promise(() => undefined),
    onNews: () => undefined,
  })
  onTestFinished(watchdog.stop)
  watchdog.check()
  await clock.advance(WATCHDOG_MS)
  const signalOf = ({ process }: Guest): string | null => process.signalCode
  await expect.poll(() => overdue.map(signalOf)).toEqual(overdue.map(() => 'SIGKILL'))
  expect(spared.map(signalOf)).toEqual([null, null, null, null])
})
