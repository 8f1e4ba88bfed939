import { expect, it } from 'vitest'
import { startTestDispatcher } from './fixture.ts'
import { HOLDERS_TIMEOUT_MS } from './holders.ts'

it('asking a connected node whether a volume is in use fails with UNAVAILABLE if the node does not answer', async () => {
  using bench = await startTestDispatcher()
  await bench.connect('n0').hello({ tellsHolders: true })
  const answer = bench.dispatcher.holdersOf('n0', ['volume-a']).catch((error) => error)
  await bench.clock.advance(HOLDERS_TIMEOUT_MS)
  expect(await answer).toMatchObject({ code: 'UNAVAILABLE' })
})

it("asking a node whether a volume is in use returns an unknown result as soon as the node's session ends", async () => {
  using bench = await startTestDispatcher()
  await bench.connect('n0').hello({ tellsHolders: true })

  const answer = bench.dispatcher.holdersOf('n0', ['volume-a'])
  await bench.connect('n0').hello()
  await bench.clock.advance(1_000)
  expect(await answer).toBeUndefined()
})
