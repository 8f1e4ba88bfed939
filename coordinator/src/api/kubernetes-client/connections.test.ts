import { KeelsonError } from '@keelson/shared/errors'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { createLayerConnections, type ForwardedLayerRequest } from './connections.ts'

type Asked = ForwardedLayerRequest & { readonly id: number }

const QUESTION = { method: 'GetApp', request: Buffer.from('q'), tenant: 'shop' }

function start() {
  const clock = createFakeClock()
  const layers = createLayerConnections(clock)

  const call = (hasRoom = true) => {
    const asked: Asked[] = []
    const closed: KeelsonError[] = []
    const answering = layers.accept({
      offer: (question) => hasRoom && asked.push(question) > 0,
      close: (error) => void closed.push(error),
    })

    return { ...answering, asked, closed }
  }

  return { call, clock, layers }
}

it('requests go to the Kubernetes layer that connected last, and fall back to the earlier connection when it disconnects', async () => {
  const { call, layers } = start()
  await expect(layers.ask(QUESTION)).rejects.toMatchObject({
    code: 'FAILED_PRECONDITION',
    message: 'no Kubernetes layer is connected',
  })

  const [older, newer] = [call(), call()]
  const answer = layers.ask(QUESTION)
  expect(older.asked).toEqual([])

  const { id } = newer.asked[0]!
  expect(newer.asked).toEqual([{ ...QUESTION, id }])

  // Another layer cannot answer for it.
  older.answered({ id, response: Buffer.from('wrong') })
  newer.answered({ id, response: Buffer.from('right') })
  expect(String(await answer)).toBe('right')
  newer.ended()
  layers.ask(QUESTION).catch(() => undefined)
  expect(older.asked).toHaveLength(1)
})

it('an error from the Kubernetes layer reaches the caller with its details', async () => {
  const { call, layers } = start()
  const layer = call()

  const refused = (code: number) => {
    const answer = layers.ask(QUESTION)
    const { id } = layer.asked.at(-1)!
    layer.answered({ id, refusal: { code, message: 'no', lines: ['do this'] } })
    return answer.catch((error) => error)
  }

  expect(await refused(5)).toMatchObject({ code: 'NOT_FOUND', message: 'no', details: ['do this'] })
  expect(await refused(14)).toMatchObject({ code: 'UNAVAILABLE', reason: 'outcome-unknown' })
  expect(await refused(99)).toMatchObject({ code: 'UNKNOWN' })
})

it('a request to the Kubernetes layer fails with "outcome-unknown" after a timeout, a disconnect or a loss of leadership', async () => {
  const { call, clock, layers } = start()
  const layer = call()
  const unknown = { code: 'UNAVAILABLE', reason: 'outcome-unknown' }
  const late = expect(layers.ask(QUESTION)).rejects.toMatchObject(unknown)
  clock.advance(20_000)
  await late

  const cut = expect(layers.ask(QUESTION)).rejects.toMatchObject(unknown)
  layer.ended()
  await cut

  const over = new KeelsonError('UNAVAILABLE', 'this coordinator is no longer the leader')
  const [one, other] = [call(), call()]
  const last = expect(layers.ask(QUESTION)).rejects.toMatchObject(unknown)
  layers.stop(over)
  await last
  expect([one.closed, other.closed]).toEqual([[over], [over]])
})

it('a request to the Kubernetes layer is refused if its top-level tenant has 256 requests pending, or if the layer has stopped reading', async () => {
  const { call, layers } = start()
  call()
  for (let count = 0; count < 256; count++) layers.ask(QUESTION).catch(() => undefined)
  await expect(layers.ask(QUESTION)).rejects.toThrow('has 256 pending requests; try again later')
  await expect(layers.ask({ ...QUESTION, tenant: 'shop-web' })).rejects.toThrow('256 pending')

  const ofOther = layers.ask({ ...QUESTION, tenant: 'bank' })
  expect(await Promise.race([ofOther, 'pending'])).toBe('pending')

  const { call: callDeaf, layers: deaf } = start()
  callDeaf(false)
  await expect(deaf.ask(QUESTION)).rejects.toThrow('has stopped reading requests')
})
