import { once } from 'node:events'
import { type AddressInfo, connect, createServer } from 'node:net'
import { text } from 'node:stream/consumers'
import { createFakeClock } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { serveGuests } from './connections.ts'

it('the metadata server limits how many connections each guest may open, and how long they stay open', async () => {
  const clock = createFakeClock()
  await using server = createServer().listen(0, '127.0.0.1')
  serveGuests(server, clock, (_, response) => response.end('hello'))
  await once(server, 'listening')

  const { port } = server.address() as AddressInfo

  function send(localAddress: string, request: string): Promise<string> {
    const socket = connect({ host: '127.0.0.1', port, localAddress })
    socket.write(request)
    return text(socket).catch(() => '')
  }

  const whole = 'GET / HTTP/1.1\r\nHost: metadata\r\n\r\n'
  const stalled: Promise<string>[] = []
  for (let count = 0; count < 16; count++) {
    stalled.push(send('127.0.0.2', 'GET / HT'))
    await once(server, 'connection')
  }

  expect(await send('127.0.0.2', whole)).toBe('')
  expect(await send('127.0.0.3', whole)).toContain('hello')
  await clock.advance(10_000)
  expect(await Promise.all(stalled)).toEqual(Array(16).fill(''))
  expect(await send('127.0.0.2', whole)).toContain('hello')
})
