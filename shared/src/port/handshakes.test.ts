import { expect, it } from 'vitest'
import { createFakeClock } from '../testing/index.ts'
import {
  createHandshakeLimiter,
  HANDSHAKE_SLOT_TIMEOUT_MS,
  MAX_HANDSHAKES_PER_ADDRESS,
} from './handshakes.ts'

it('limits concurrent handshakes per address, and frees a slot on completion or timeout', async () => {
  const clock = createFakeClock()
  const handshakes = createHandshakeLimiter(clock)
  const begun: number[] = []
  const begin = (remoteAddress: string, remotePort: number) =>
    handshakes.begin({ remoteAddress, remotePort }).then(() => begun.push(remotePort))

  const after = (ms: number) => clock.advance(ms).then(() => begun.splice(0))

  for (let port = 0; port < MAX_HANDSHAKES_PER_ADDRESS + 3; port++) void begin('10.0.0.1', port)
  expect(await after(1)).toHaveLength(MAX_HANDSHAKES_PER_ADDRESS)
  void begin('10.0.0.2', 999)
  expect(await after(1)).toEqual([999])
  for (const remotePort of [7, 7, 999]) handshakes.end({ remoteAddress: '10.0.0.1', remotePort })
  expect(await after(1)).toEqual([MAX_HANDSHAKES_PER_ADDRESS])
  expect(await after(HANDSHAKE_SLOT_TIMEOUT_MS)).toEqual([
    MAX_HANDSHAKES_PER_ADDRESS + 1,
    MAX_HANDSHAKES_PER_ADDRESS + 2,
  ])
})
