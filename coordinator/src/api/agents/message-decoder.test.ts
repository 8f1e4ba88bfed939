import { SessionRequest } from '@keelson/shared/api'
import { agentMessageCodec } from '@keelson/shared/codec'
import type { AgentMessage, HardwareReadings } from '@keelson/shared/model'
import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import { helloOf } from '../../testing/index.ts'
import { createAgentMessageDecoder } from './message-decoder.ts'

const encode = (message: AgentMessage) =>
  Buffer.from(SessionRequest.encode(agentMessageCodec.write(message)).finish())

const plainly = (bytes: Buffer) => agentMessageCodec.read(SessionRequest.decode(bytes), 'message')

/** Each number chooses what one part says; 0 leaves it out. */
function heartbeat([time = 0, disk = 0, module = 0, sensor = 0]: readonly number[]): AgentMessage {
  const some = <T>(count: number, make: (name: string) => T) =>
    Array.from({ length: count * 8 }, (_, index) => make(`a part with the number ${index}`))

  const sensors = some(sensor, (name) => ({ name, value: sensor, unit: 'Watts' }))
  const readings: HardwareReadings = {
    node: 'n0',
    collectedAt: time,
    uptimeSeconds: time,
    numa: [],
    links: [],
    gaps: [],
    disks: some(disk, (uid) => ({ uid, collectedAt: 1, mediaErrors: disk })),
    memoryModules: some(module, (id) => ({ id, correctableErrors: 1, uncorrectableErrors: 0 })),
    ...(sensor > 0 && { bmc: { collectedAt: 1, sensors } }),
  }

  return { type: 'heartbeat', ledgerGeneration: time, readings }
}

const metricsOf = (message: AgentMessage) => (message as { readings: HardwareReadings }).readings

it('the caching decoder gives the same result as a stateless decoder for every message of an agent session', async () => {
  const parts = fc.array(fc.nat(2), { minLength: 4, maxLength: 4 })
  const hello: AgentMessage = { type: 'hello', hello: helloOf('n0', { os: 'long '.repeat(99) }) }
  const others = fc.constantFrom<AgentMessage>(hello, { type: 'heartbeat', ledgerGeneration: 3 })
  await fc.assert(
    fc.property(fc.array(fc.oneof(parts.map(heartbeat), others)), (messages) => {
      const read = createAgentMessageDecoder()
      for (const bytes of messages.map(encode)) expect(read(bytes)).toStrictEqual(plainly(bytes))
    }),
  )
})

it('the decoder reuses the metrics objects of the previous heartbeat if those metrics have not changed', () => {
  const read = createAgentMessageDecoder()
  const said = (...parts: number[]) => metricsOf(read(encode(heartbeat(parts))))
  const [first, second, third] = [said(1, 1, 1, 1), said(2, 1, 1, 1), said(3, 2, 1, 1)]
  for (const name of ['disks', 'memoryModules', 'bmc'] as const) {
    expect(second[name]).toBe(first[name])
  }

  expect(third.disks).toHaveLength(16)
  expect(third.bmc).toBe(first.bmc)
})

it('the decoder refuses a truncated agent message', () => {
  const bytes = encode(heartbeat([1, 2, 2, 2]))
  expect(() => createAgentMessageDecoder()(bytes.subarray(0, -20))).toThrow()
})
