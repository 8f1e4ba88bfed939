import { afterEach, beforeEach, expect, it, vi } from 'vitest'
import { createFrameSender } from './frame-batching.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

function open() {
  const bundles: number[][] = []
  const send = createFrameSender<number>({ postMessage: (bundle) => void bundles.push(bundle) })

  const after = (ms: number) => {
    vi.advanceTimersByTime(ms)
    return bundles.splice(0)
  }

  return { after, send }
}

it('frames sent in one event-loop turn are batched together, and large batches are split', () => {
  const { after, send } = open()
  const notes = Array.from({ length: 150 }, (_, number) => number)
  for (const note of notes) send(note)
  const bundles = after(0)
  expect(bundles.map(({ length }) => length)).toEqual([64, 64, 22])
  expect(bundles.flat()).toEqual(notes)
})

it('a non-urgent frame is delayed only if it closely follows another non-urgent frame, and frames stay in order', () => {
  const { after, send } = open()
  send(1, true)
  expect(after(0)).toEqual([[1]])
  send(2, true)
  send(3, true)
  expect([after(9), after(1)]).toEqual([[], [[2, 3]]])
  send(4, true)
  send(5)
  expect(after(0)).toEqual([[4, 5]])
  after(10)
  send(6, true)
  expect(after(0)).toEqual([[6]])
})
