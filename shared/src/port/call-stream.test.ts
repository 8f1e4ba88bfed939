import { text } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { openPortCallStream, type PortCallStreams } from './call-stream.ts'
import { FLOW_WINDOW, FLOW_WINDOW_STEP } from './frame-batching.ts'
import type { ClientFrame, ServerFrame } from './frames.ts'

function open() {
  const [streams, sent]: [PortCallStreams, ServerFrame[]] = [new Map(), []]
  const stream = openPortCallStream(7, streams, (note) => sent.push(note))

  const hear = (...notes: ClientFrame[]) => {
    for (const note of notes) streams.get(7)?.(note)
  }

  return { hear, stream, streams, sent }
}

it('a call stream requests no data before the first read, and requests more only as data is consumed', async () => {
  const { hear, stream, sent } = open()
  expect(sent).toEqual([])

  const gate = Promise.withResolvers<void>()
  const taken: string[] = []
  const reading = stream.each(async (bytes) => {
    taken.push(String(bytes))
    await gate.promise
  })

  const texts = Array.from({ length: FLOW_WINDOW.in }, (_, number) => String(number))
  hear(...texts.map((one): ClientFrame => ['data', 7, one]), ['end', 7])
  expect([taken, sent]).toEqual([['0'], [['room', 7, FLOW_WINDOW.in]]])
  gate.resolve()
  await reading
  expect(taken).toEqual(texts)
  expect(sent.slice(1)).toEqual(
    Array(FLOW_WINDOW.in / FLOW_WINDOW_STEP).fill(['room', 7, FLOW_WINDOW_STEP]),
  )
})

it('a call stream delivers no more messages after its consumer fails', async () => {
  const { hear, stream } = open()
  let count = 0
  const reading = stream.each(() => Promise.reject(new Error(`number ${++count}`)))
  hear(['data', 7, 'a'], ['data', 7, 'b'])
  await expect(reading).rejects.toThrow('number 1')
  hear(['data', 7, 'c'])
  expect(count).toBe(1)
})

it.each(['the client', 'the server'])(
  'reading a partly received message fails when %s ends the call',
  async (who) => {
    const { hear, stream, streams } = open()
    const reading = text(stream.incoming())
    hear(['data', 7, '{"name":'])
    if (who === 'the client') hear(['gone', 7])
    else stream.end()

    await expect(reading).rejects.toThrow('over before its end')
    expect(streams.size).toBe(0)
  },
)

it('a call stream signals backpressure until the flow-control window reopens, and sends nothing after end()', () => {
  const { hear, stream, sent } = open()
  const hadRoom = Array.from({ length: FLOW_WINDOW.out }, () => stream.write(Buffer.from([0, 255])))
  expect(hadRoom.indexOf(false)).toBe(FLOW_WINDOW.out - 1)

  let drains = 0
  stream.on('drain', () => drains++)
  hear(['room', 7, FLOW_WINDOW_STEP], ['room', 7, FLOW_WINDOW_STEP])
  expect([drains, stream.writableNeedDrain]).toEqual([1, false])
  stream.end()
  stream.write(Buffer.alloc(1))
  stream.cut()
  expect(sent.slice(FLOW_WINDOW.out - 1)).toEqual([
    ['data', 7, '\0\xff'],
    ['end', 7, undefined],
  ])
})
