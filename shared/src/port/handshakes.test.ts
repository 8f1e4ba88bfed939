import { expect, it } from 'vitest'
import { createFakeClock } from '../testing/index.ts'
import { AT_ONCE, createHandshakes, PATIENCE_MS } from './handshakes.ts'

it('begins few with one address, the next as one ends or hangs, and those of others at once', async () => {
  const clock = createFakeClock()
  const handshakes = createHandshakes(clock)
  const begun: number[] = []
  const begin = (remoteAddress: string, remotePort: number) =>
    handshakes.begin({ remoteAddress, remotePort }).then(() => begun.push(remotePort))
  const after = (ms: number) => clock.advance(ms).then(() => begun.splice(0))

  for (let port = 0; port < AT_ONCE + 3; port++) void begin('10.0.0.1', port)
  expect(await after(1)).toHaveLength(AT_ONCE)
  void begin('10.0.0.2', 999)
  expect(await after(1)).toEqual([999])
  for (const remotePort of [7, 7, 999]) handshakes.end({ remoteAddress: '10.0.0.1', remotePort })
  expect(await after(1)).toEqual([AT_ONCE])
  expect(await after(PATIENCE_MS)).toEqual([AT_ONCE + 1, AT_ONCE + 2])
})
