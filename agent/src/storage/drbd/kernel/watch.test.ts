import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import type { DrbdTools } from '../tools.ts'
import { watchKernel } from './watch.ts'

const PEER = 'peer-device name:data peer-node-id:1 peer-disk:UpToDate'

/** A watch on one connected resource; asked for its counters, the kernel has none out of sync. */
async function startWatch(outOfSync = 0, planMs = 0) {
  const clock = createFakeClock()
  let plans = 0
  const streams: ((line: string) => void)[] = []
  const setup = async () => `exists ${PEER} replication:Established out-of-sync:0`
  const ignore = () => undefined
  const watch = watchKernel({
    clock: { ...clock, now: () => clock.now() + plans * planMs },
    tools: { setup } as unknown as DrbdTools,
    async follow(onLine) {
      streams.push(onLine)
      const { promise, resolve } = Promise.withResolvers<KeelsonError>()
      return { ended: promise, stop: () => resolve(new KeelsonError('CANCELLED', 'stopped')) }
    },
    onChange: () => void plans++,
    onHelper: ignore,
    onComplete: ignore,
    warn: ignore,
  })

  onTestFinished(() => watch.stop())
  await clock.settle()

  const tell = streams[0]!
  tell('exists resource name:data role:Secondary')
  tell('exists connection name:data peer-node-id:1 connection:Connected')
  tell(`exists ${PEER} replication:Established out-of-sync:${outOfSync}`)
  tell('exists -')
  return { clock, streams, tell, plans: () => plans, peer: () => watch.find('data')?.peers[0] }
}

it.each([
  {
    what: 'keeps following the same event stream when DRBD events only arrive out of order',
    skips: [1, -2, 1],
    starts: 1,
  },
  {
    what: 'restarts the event stream to reload the kernel state when DRBD events are lost',
    skips: [3],
    starts: 2,
  },
])('the DRBD kernel watcher $what', async ({ skips, starts }) => {
  const { clock, streams, tell } = await startWatch()
  for (const count of skips) tell(`- skipped ${count}`)
  await clock.advance(10_000)
  expect(streams).toHaveLength(starts)
})

it('polls the out-of-sync counter, and so notices when DRBD clears it without sending an event', async () => {
  const { clock, peer } = await startWatch(12_288)
  expect(peer()?.outOfSyncBytes).toBe(12 * 2 ** 20)
  await clock.advance(5_000)
  expect(peer()?.outOfSyncBytes).toBe(0)
})

it.each([
  { version: '9', fields: ' conn-name:n2', isReset: true },
  { version: '8.4', fields: '', isReset: false },
])(
  'tracks across a reconnect whether an online verify may have marked the out-of-sync blocks, on DRBD $version',
  async (drbd) => {
    const { peer, tell } = await startWatch(4)
    expect(peer()?.isUnverified).toBe(false)
    const seen = ['Off', 'Established', 'VerifyS', 'Established'].map((replication) => {
      tell(`change ${PEER}${drbd.fields} replication:${replication}`)
      return peer()?.isUnverified
    })

    // DRBD 8.4 keeps the marks of a verify across a reconnect.
    expect(seen).toEqual([drbd.isReset, drbd.isReset, false, false])
  },
)

it.each([
  { planMs: 1, idleMs: 0, pauseMs: 50 },
  { planMs: 20, idleMs: 0, pauseMs: 200 },
  { planMs: 20, idleMs: 200, pauseMs: 50 },
  { planMs: 900, idleMs: 0, pauseMs: 500 },
])(
  'throttles replanning: an event that arrives $idleMs ms after a replan that took $planMs ms waits $pauseMs ms',
  async (times) => {
    const { clock, plans, tell } = await startWatch(0, times.planMs)
    await clock.advance(50 + times.idleMs)
    tell('change resource name:data role:Primary')
    await clock.advance(times.pauseMs - 1)
    expect(plans()).toBe(1)
    await clock.advance(1)
    expect(plans()).toBe(2)
  },
)
