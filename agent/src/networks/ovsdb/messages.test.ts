import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { createMessageSplitter } from './messages.ts'

const message = fc.dictionary(fc.string(), fc.jsonValue(), { noNullPrototype: true })

it('the OVSDB message splitter finds every JSON message, wherever the chunk boundaries fall', async () => {
  const cuts = fc.array(fc.nat(200), { maxLength: 10 })
  await fc.assert(
    fc.property(fc.array(message, { maxLength: 5 }), cuts, (sent, places) => {
      // As the server writes them: nothing between two messages, or white space.
      const stream = sent.map((each) => JSON.stringify(each)).join('')
      const ends = [...places, stream.length].sort((a, b) => a - b)
      const split = createMessageSplitter()
      const heard = ends.flatMap((end, index) => split(stream.slice(ends[index - 1] ?? 0, end)))
      expect(heard).toEqual(JSON.parse(`[${sent.map((each) => JSON.stringify(each)).join(',')}]`))
    }),
  )
})

it('the OVSDB message splitter ignores braces, quotes and escapes inside JSON strings', () => {
  const split = createMessageSplitter()
  const odd = { 'a}"': '{\\', b: ['"}', { c: '\\"' }] }
  const text = JSON.stringify(odd)
  expect([...text].flatMap((character) => split(character))).toEqual([odd])
  expect(split(`${text} \n ${text}`)).toEqual([odd, odd])
})
