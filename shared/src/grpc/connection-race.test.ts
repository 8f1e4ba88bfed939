import { once } from 'node:events'
import { type AddressInfo, createServer } from 'node:net'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { callUnary } from './client.ts'
import { createTestCluster, type TestCluster, TestService } from './fixture.ts'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster()
})

afterAll(() => cluster.close())

/** A server that accepts connections and never completes a handshake. */
async function silentServer() {
  const server = createServer().listen(0, '127.0.0.1')
  onTestFinished(() => void server.close())
  await once(server, 'listening')

  return `127.0.0.1:${(server.address() as AddressInfo).port}`
}

it('a client that connects to several servers calls exactly one, without waiting for an unresponsive server', async () => {
  let calls = 0
  const say = async () => String(++calls)
  const servers = [
    await silentServer(),
    (await cluster.start({ say })).address,
    (await cluster.start({ say })).address,
  ]

  const channel = cluster.channel({ servers, connectTimeoutMs: 3_600_000, racesConnections: true })

  expect(await callUnary(channel, TestService.say, 'hi')).toBe('1')
  expect(await callUnary(channel, TestService.say, 'hi')).toBe('2')
})

it('the error names every server if the client can connect to none of them', async () => {
  const servers = [await silentServer(), await silentServer()]
  const channel = cluster.channel({ servers, racesConnections: true })

  await expect(callUnary(channel, TestService.say, 'hi', { timeoutMs: 500 })).rejects.toMatchObject(
    {
      code: 'UNAVAILABLE',
      details: expect.arrayContaining(servers.map((address) => expect.stringContaining(address))),
    },
  )
})
