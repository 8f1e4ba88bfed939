import { expect, it } from 'vitest'
import { helloOf } from '../../testing/index.ts'
import { FLUSH_MS, startTestDispatcher } from './fixture.ts'

it('while the coordinator is behind on reading messages, connected nodes count as alive but disconnected nodes do not', async () => {
  using cluster = await startTestDispatcher()
  const { clock, dispatcher } = cluster
  let isBehind = false
  const link = { address: '', offer: () => true, close() {}, isBehind: () => isBehind }
  const nodes = ['n0', 'n1']
  for (const node of nodes) {
    const session = dispatcher.accept({ ...link, node })
    const hello = session.receive({ type: 'hello', hello: helloOf(node) })
    await clock.advance(FLUSH_MS)
    await hello
    if (node === 'n1') session.ended()
  }

  await clock.advance(10_000)

  const isSilent = (node: string) => clock.now() - dispatcher.presence(node)!.lastSeenAt >= 10_000
  expect(nodes.map(isSilent)).toEqual([true, true])
  isBehind = true
  expect(nodes.map(isSilent)).toEqual([false, true])
})
