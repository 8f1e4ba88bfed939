import { sleep } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { convergedReport, helloOf } from '../../testing/index.ts'
import { FLUSH_MS, startTestDispatcher } from './fixture.ts'

it("the time that an agent's report waits in the coordinator's queue does not count toward the heartbeat timeout", async () => {
  using bench = await startTestDispatcher()
  const { clock, dispatcher, pipeline } = bench
  let turn = Promise.resolve()
  const link = { node: 'n0', address: '10.0.0.1', offer: () => true, close: () => undefined }
  const session = dispatcher.accept({ ...link, turn: () => turn })
  void session.receive({ type: 'hello', hello: helloOf('n0') })
  await clock.advance(FLUSH_MS)

  const silentMs = () => clock.now() - dispatcher.presence('n0')!.lastSeenAt

  turn = sleep(clock, 20_000)
  void session.receive({ type: 'observed', observed: convergedReport(pipeline.state, 'n0') })
  await clock.advance(19_000)
  expect(silentMs()).toBe(0)
  await clock.advance(4_000)
  expect(silentMs()).toBe(3_000)
})
