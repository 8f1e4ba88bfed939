import { once } from 'node:events'
import { connect } from 'node:http2'
import { expect, it, onTestFinished } from 'vitest'
import { createTestCluster, TestService, TOKEN } from '../grpc/fixture.ts'
import { windowFor } from './windows.ts'

it.for([
  ['an idle link', 0, 65_535],
  ['2 Mbit/s', 250_000, 125_000],
  ['1 Gbit/s', 125_000_000, 8 * 2 ** 20],
] as const)('sizes the window for %s', ([, bytesPerSecond, windowBytes]) => {
  expect(windowFor(2 * bytesPerSecond, 2_000)).toBe(windowBytes)
})

it('widens the window of a user who uploads, and of nobody else', async () => {
  const cluster = await createTestCluster()
  onTestFinished(() => cluster.close())

  const { address } = await cluster.start({ say: async () => '' })
  const { path, requestSerialize } = TestService.say
  const body = requestSerialize('x'.repeat(2 ** 20))
  const prefix = Buffer.alloc(5)
  prefix.writeUInt32BE(body.length, 1)

  function uploader(headers: object): () => Promise<number | undefined> {
    const session = connect(`https://${address}`, { ca: cluster.authority.certificatePem })
    onTestFinished(() => session.destroy())

    return async () => {
      const grpc = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
      const stream = session.request({ ...grpc, ...headers })
      await once(stream.end(Buffer.concat([prefix, body])).resume(), 'close')
      return session.remoteSettings.initialWindowSize
    }
  }

  const [user, other] = [uploader({ authorization: `Bearer ${TOKEN}` }), uploader({})]
  await expect.poll(() => other().then(user)).toBeGreaterThan(65_535)
  expect(await other()).toBe(65_535)
})
