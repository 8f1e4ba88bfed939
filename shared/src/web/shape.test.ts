import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { anyMessage, MESSAGES } from '../codec/fixture.ts'
import * as codecs from '../codec/index.ts'
import { messagesOf } from '../contract/index.ts'
import * as web from '../gen/web.ts'
import { BY_HAND } from '../generator/exceptions.ts'
import { type Method, readMessage } from './shape.ts'

const CODECS = codecs as unknown as Readonly<Record<string, codecs.Codec<unknown, unknown>>>
/** Messages with a codec that is written by hand come to pages as they are. */
const codecFor = (name = '') =>
  BY_HAND.has(name) ? undefined : CODECS[`${name.charAt(0).toLowerCase()}${name.slice(1)}Codec`]

/** What codecs make of the same answer, as far as there are domain types for it. */
function domainOf(response: (typeof MESSAGES)[number], message: Readonly<Record<string, unknown>>) {
  const values = response.fields.flatMap((field) => {
    const codec = codecFor(field.message?.name)
    const value = message[field.localName]
    if (!codec || field.fieldKind === 'map' || value === undefined) return []

    const read = Array.isArray(value)
      ? value.map((item) => codec.read(item, ''))
      : codec.read(value, '')

    return [[field.localName, read] as const]
  })

  return Object.fromEntries(values)
}

it('the browser decodes JSON to the same domain values as the protobuf codecs', async () => {
  const all = web as unknown as Readonly<Record<string, Method<never, never>>>
  // The bytes of a backup are for programs.
  const methods = Object.entries(all).filter(([name]) => name !== 'backupCluster')
  expect(methods.length).toBeGreaterThan(100)

  let compared = 0
  for (const [name, method] of methods) {
    const response = MESSAGES.find(
      (one) => one.name.toLowerCase() === `${name}response`.toLowerCase(),
    )
    if (!response) throw new Error(`${name} has no response`)

    const toJson = messagesOf(method as never).response.toJSON
    await fc.assert(
      fc.property(anyMessage(response), (message) => {
        const wanted = domainOf(response, message as Readonly<Record<string, unknown>>)
        const read = readMessage(method.answer(), JSON.parse(JSON.stringify(toJson(message))))
        expect(read, name).toMatchObject(wanted)
        compared += Object.keys(wanted).length
      }),
      { numRuns: 2, seed: 7 },
    )
  }

  expect(compared).toBeGreaterThan(100)
})

it("the browser's JSON decoder omits unset optional fields, and accepts enum values from a newer release", () => {
  const shape = () => web.getNode.answer()
  const json = { node: { meta: { name: 'n1' }, status: { phase: 'NODE_PHASE_FAST_ASLEEP' } } }
  const { node } = readMessage(shape(), json) as { node: { status: object; meta: object } }
  expect(node.status).toMatchObject({ phase: 'FastAsleep', agentVersion: '', conditions: [] })
  expect(node.meta).not.toHaveProperty('tenant')
})
