import { once } from 'node:events'
import {
  type AddressInfo,
  connect as connectTcp,
  createServer as createTcpServer,
  type Socket,
} from 'node:net'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { AssertionError, KeelsonError } from '../errors/index.ts'
import type { KeyPairPem } from '../pki/index.ts'
import type { Clock } from '../runtime/index.ts'
import { createCertificateSource } from './certificates.ts'
import { callStream, callUnary, openSession } from './client.ts'
import {
  collect,
  createTestCluster,
  HOUR_MS,
  type TestCluster,
  type TestHandlers,
  TestService,
  TOKEN,
} from './fixture.ts'
import { KEEPALIVE, transportLimits } from './limits.ts'

let cluster: TestCluster
let foreign: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster()
  foreign = await createTestCluster()
})

afterAll(async () => {
  await cluster.close()
  await foreign.close()
})

const whoAmI: TestHandlers = { say: async (_, { identity }) => identity }

/** What a server says about a caller who shows this certificate. */
async function seenAs(address: string, pair: KeyPairPem): Promise<unknown> {
  const certificates = createCertificateSource(cluster.authority.certificatePem, pair)
  return callUnary(cluster.channel({ servers: [address], certificates }), TestService.say, 'hi')
}

describe('authentication', () => {
  it('identifies a user by token, a node by certificate, and other callers as anonymous', async () => {
    const { address } = await cluster.start(whoAmI)
    const say = (options: object) =>
      callUnary(cluster.channel({ servers: [address], ...options }), TestService.say, 'hi')

    expect(await say({ token: TOKEN })).toEqual({ kind: 'user', name: 'ada', role: 'admin' })
    expect(await say({})).toEqual({ kind: 'anonymous' })
    expect(await seenAs(address, await cluster.agentCertificate('n1'))).toEqual({
      kind: 'node',
      node: 'n1',
    })
  })

  it('prefers a token to a certificate', async () => {
    const { address } = await cluster.start(whoAmI)
    const pair = await cluster.agentCertificate('n1')
    const certificates = createCertificateSource(cluster.authority.certificatePem, pair)
    const channel = cluster.channel({ servers: [address], certificates, token: TOKEN })
    expect(await callUnary(channel, TestService.say, 'hi')).toMatchObject({ kind: 'user' })
  })

  it.each([
    ['an unknown token', 'Bearer nonsense', 'unknown token'],
    ['no bearer token', 'Basic YTpi', 'the authorization header has no bearer token'],
  ])('%s is refused, not treated as anonymous', async (_, authorization, message) => {
    const { address } = await cluster.start({
      ...whoAmI,
      async *count(n) {
        yield { n }
      },
    })

    const channel = cluster.channel({ servers: [address] })
    await expect(
      callUnary(channel, TestService.say, 'hi', { metadata: { authorization } }),
    ).rejects.toMatchObject({ code: 'UNAUTHENTICATED', message })

    const counting = callStream(channel, TestService.count, 1, { metadata: { authorization } })
    await expect(counting.next()).rejects.toMatchObject({ code: 'UNAUTHENTICATED', message })
  })

  it('does not accept an expired certificate', async () => {
    const past: Clock = {
      now: () => Date.now() - 2 * HOUR_MS,
      after: () => {
        throw new Error('nothing here waits')
      },
    }

    const yesterday = await createTestCluster(past)
    const { address } = await cluster.start(whoAmI, {
      certificates: createCertificateSource(
        yesterday.authority.certificatePem,
        await cluster.serverCertificate(),
      ),
    })

    const expired = await yesterday.agentCertificate('n1')
    expect(await seenAs(address, expired)).toEqual({ kind: 'anonymous' })
  })

  it('does not accept a certificate from another CA, even with matching names', async () => {
    const { address } = await cluster.start(whoAmI)
    const pair = await foreign.agentCertificate('n1')
    expect(await seenAs(address, pair)).toEqual({ kind: 'anonymous' })
  })

  it('refuses a client that presents a server certificate', async () => {
    const { address } = await cluster.start(whoAmI)
    expect(await seenAs(address, await cluster.serverCertificate())).toEqual({ kind: 'anonymous' })
  })

  it('refuses a certificate of another cluster from the same CA', async () => {
    const { address } = await cluster.start(whoAmI, {
      authenticator: {
        user: () => ({ kind: 'user', name: 'x', role: 'viewer' }),
        node: () => {
          throw new KeelsonError('UNAUTHENTICATED', 'of another cluster')
        },
      },
    })

    const pair = await cluster.agentCertificate('n1')
    await expect(seenAs(address, pair)).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  })
})

describe('the server', () => {
  it('returns UNIMPLEMENTED for a method without a handler', async () => {
    const { address } = await cluster.start({})
    const channel = cluster.channel({ servers: [address] })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'UNIMPLEMENTED',
    })
    await expect(callStream(channel, TestService.count, 1).next()).rejects.toMatchObject({
      code: 'UNIMPLEMENTED',
    })
  })

  it('returns the error that a handler throws, with its details', async () => {
    const error = new KeelsonError('FAILED_PRECONDITION', 'pool p1 is full', {
      reason: 'not-placeable',
      details: ['needs 5 GiB, has 1 GiB'],
    })

    const { address, logged } = await cluster.start({ say: () => Promise.reject(error) })
    const channel = cluster.channel({ servers: [address] })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toEqual(error)
    expect(logged).toEqual([])
  })

  it('returns INTERNAL with an ID for an unexpected error, and only logs the details', async () => {
    const bug = new TypeError('cannot read password of undefined')
    const { address, logged } = await cluster.start({
      say: () => {
        throw bug
      },
      // biome-ignore lint/correctness/useYield: it fails before its first item.
      async *count() {
        throw bug
      },
    })

    const channel = cluster.channel({ servers: [address] })
    for (const call of [
      () => callUnary(channel, TestService.say, 'hi'),
      () => callStream(channel, TestService.count, 1).next(),
    ]) {
      const error: KeelsonError = await call().then(
        () => expect.fail('no error'),
        (e) => e,
      )

      expect(error.code).toBe('INTERNAL')
      const callId = /^internal error (\S+); the server's log has the cause$/.exec(
        error.message,
      )?.[1]

      expect(logged.at(-1)).toEqual([
        { err: bug, callId, method: expect.stringContaining('/test.Test/') },
        'call failed',
      ])
    }
  })

  it('returns INTERNAL for a broken invariant, and then ends the process', async () => {
    const ended: AssertionError[] = []
    const { address } = await cluster.start(
      {
        say: async () => {
          throw new AssertionError('two replicas on n1')
        },
      },
      { onAssertion: (error) => ended.push(error) },
    )

    const error = await callUnary(
      cluster.channel({ servers: [address] }),
      TestService.say,
      'hi',
    ).catch((e: KeelsonError) => e)

    expect(error).toMatchObject({ code: 'INTERNAL' })
    expect((error as KeelsonError).message).not.toContain('replicas')
    expect(ended).toEqual([new AssertionError('two replicas on n1')])
  })

  it('logs why a response cannot be encoded', async () => {
    const { address, logged } = await cluster.start({ say: async () => 5n })
    const channel = cluster.channel({ servers: [address] })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'INTERNAL',
    })
    expect(logged).toEqual([
      [
        expect.objectContaining({ err: expect.any(TypeError), method: '/test.Test/Say' }),
        'call failed',
      ],
    ])
  })

  it('returns INTERNAL for an undecodable request, without logging it', async () => {
    const { address, logged } = await cluster.start({
      ...whoAmI,
      chat: (session) => session.each(async () => undefined),
    })

    const channel = cluster.channel({ servers: [address] })
    const garbled = { requestSerialize: () => Buffer.from('{') }
    const refusal = { code: 'INTERNAL', message: 'Error deserializing request' }
    const saying = callUnary(channel, { ...TestService.say, ...garbled }, '')
    await expect(saying).rejects.toMatchObject(refusal)

    const session = await openSession(channel, { ...TestService.chat, ...garbled })
    await session.send('')
    await expect(collect(session)).rejects.toMatchObject(refusal)
    expect(logged).toEqual([])
  })

  it('ends a session with INTERNAL if a message cannot be encoded', async () => {
    const { address, logged } = await cluster.start({
      async chat(session) {
        session.offer(5n as never)
      },
    })

    const session = await openSession(cluster.channel({ servers: [address] }), TestService.chat)
    await expect(collect(session)).rejects.toMatchObject({ code: 'INTERNAL' })
    expect(logged).toEqual([[expect.anything(), 'response cannot be encoded']])
  })

  it('returns RESOURCE_EXHAUSTED for an oversized message, and keeps serving', async () => {
    const { address } = await cluster.start(
      { say: async (text) => (text === 'big' ? 'x'.repeat(2000) : text.length) },
      { maxMessageBytes: 1000 },
    )

    const channel = cluster.channel({ servers: [address] })
    await expect(callUnary(channel, TestService.say, 'x'.repeat(1000))).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
      message: 'the request exceeds the message size limit',
      cause: expect.objectContaining({ message: expect.stringContaining('1002 vs 1000') }),
    })
    await expect(callUnary(channel, TestService.say, 'big')).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
      message: 'the response has 2.0 KiB, but the message size limit is 1000 B',
    })
    expect(await callUnary(channel, TestService.say, 'x'.repeat(998))).toBe(998)
  })

  it('returns RESOURCE_EXHAUSTED for a 5 MiB message by default', async () => {
    const { address } = await cluster.start({ say: async (text) => text.length })
    const channel = cluster.channel({ servers: [address], maxMessageBytes: 8 * 1024 * 1024 })
    await expect(
      callUnary(channel, TestService.say, 'x'.repeat(5 * 1024 * 1024)),
    ).rejects.toMatchObject({ code: 'RESOURCE_EXHAUSTED' })

    const usual = cluster.channel({ servers: [address] })
    await expect(
      callUnary(usual, TestService.say, 'x'.repeat(5 * 1024 * 1024)),
    ).rejects.toMatchObject({ message: 'the request exceeds the message size limit' })
  })
})

describe('the context of a call', () => {
  it('contains the method name, the peer and the deadline', async () => {
    const { address } = await cluster.start({
      say: async (_, { method, peer, deadlineMs }) => ({ method, peer, deadlineMs }),
    })

    const before = Date.now()
    const channel = cluster.channel({ servers: [address] })
    const seen = await callUnary(channel, TestService.say, 'hi', { timeoutMs: 20_000 })
    expect(seen).toMatchObject({
      method: '/test.Test/Say',
      peer: expect.stringMatching(/^127\.0\.0\.1:\d+$/),
    })

    const { deadlineMs } = seen as { deadlineMs: number }
    expect(Math.abs(deadlineMs - before - 20_000)).toBeLessThan(5_000)
  })

  it('is aborted when the client disconnects or the deadline passes, but not after the response was sent', async () => {
    const seen: AbortSignal[] = []
    const arrived = Promise.withResolvers<void>()
    const aborted = (signal: AbortSignal) =>
      new Promise<never>((_, reject) =>
        signal.addEventListener('abort', () => reject(signal.reason)),
      )

    const { address, logged } = await cluster.start({
      async say(text, { signal }) {
        seen.push(signal)
        if (text === 'answer') return ''

        arrived.resolve()
        return aborted(signal)
      },
    })

    const channel = cluster.channel({ servers: [address] })
    await callUnary(channel, TestService.say, 'answer')

    const abort = new AbortController()
    const call = callUnary(channel, TestService.say, 'wait', { signal: abort.signal })
    await arrived.promise
    abort.abort()
    await expect(call).rejects.toMatchObject({ code: 'CANCELLED' })
    await expect(reasonOf(seen[1])).resolves.toMatchObject({ code: 'CANCELLED' })

    // On a busy machine a short deadline can pass before the call reaches the handler.
    for (let timeoutMs = 50; seen.length < 3; timeoutMs *= 2) {
      await expect(
        callUnary(channel, TestService.say, 'wait', { timeoutMs }),
      ).rejects.toMatchObject({ code: 'DEADLINE_EXCEEDED' })
    }

    // The client may give up a moment before the deadline has passed here, too.
    const code = expect.stringMatching(/^(DEADLINE_EXCEEDED|CANCELLED)$/)
    await expect(reasonOf(seen[2])).resolves.toMatchObject({ code })
    expect(seen[0]?.aborted).toBe(false)
    expect(logged).toEqual([])
  })

  async function reasonOf(signal: AbortSignal | undefined): Promise<unknown> {
    if (!signal?.aborted) await once(signal ?? new EventTarget(), 'abort')
    return signal?.reason
  }
})

describe('an unresponsive peer', () => {
  /** Forwards to `target` until it is frozen: then packets vanish and no connection closes. */
  async function proxy(target: string) {
    const [host, port] = target.split(':')
    const sockets: Socket[] = []
    const server = createTcpServer((near) => {
      const far = connectTcp(Number(port), host)
      near.pipe(far).pipe(near)
      for (const socket of [near, far]) sockets.push(socket.on('error', () => undefined))
    })

    server.listen(0, '127.0.0.1')
    await once(server, 'listening')
    return {
      address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
      freeze() {
        for (const socket of sockets) socket.unpipe().pause()
      },
      close() {
        for (const socket of sockets) socket.destroy()
        server.close()
      },
    }
  }

  it('is disconnected by both client and server', async () => {
    const keepalive = { idleMs: 50, timeoutMs: 2_000 }
    const seen = Promise.withResolvers<AbortSignal>()
    const { address } = await cluster.start(
      {
        async chat(session) {
          seen.resolve(session.signal)
          await once(session.signal, 'abort')
        },
      },
      { keepalive },
    )

    const between = await proxy(address)
    const channel = cluster.channel({ servers: [between.address], keepalive })
    const session = await openSession(channel, TestService.chat)
    const serverSide = await seen.promise
    between.freeze()

    for (const [signal, code] of [
      [session.signal, 'UNAVAILABLE'],
      [serverSide, 'CANCELLED'],
    ] as const) {
      if (!signal.aborted) await once(signal, 'abort')

      expect(signal.reason).toMatchObject({ code })
    }

    between.close()
  })

  it('is detected within ten seconds by default', () => {
    expect(KEEPALIVE.idleMs + KEEPALIVE.timeoutMs).toBeLessThan(10_000)
    expect(transportLimits({})).toMatchObject({
      'grpc.keepalive_time_ms': KEEPALIVE.idleMs,
      'grpc.keepalive_timeout_ms': KEEPALIVE.timeoutMs,
    })
  })
})

describe('closing the server', () => {
  it('ends streams with UNAVAILABLE and lets a running request finish', async () => {
    const arrived = Promise.withResolvers<void>()
    const answer = Promise.withResolvers<string>()
    const { server, address } = await cluster.start({
      say() {
        arrived.resolve()
        return answer.promise
      },
      async *count(_, { signal }) {
        yield { n: 0 }
        await once(signal, 'abort')
      },
    })

    const channel = cluster.channel({ servers: [address] })
    const call = callUnary(channel, TestService.say, 'hi')
    const stream = callStream(channel, TestService.count, 1)
    expect(await stream.next()).toEqual({ done: false, value: { n: 0 } })
    await arrived.promise

    const closed = server.close(20_000)
    await expect(stream.next()).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: 'the server is shutting down',
    })
    answer.resolve('done')
    expect(await call).toBe('done')
    await closed
  })

  it('aborts calls that do not finish in time', async () => {
    const arrived = Promise.withResolvers<void>()
    const { server, address } = await cluster.start({
      say() {
        arrived.resolve()
        return new Promise(() => undefined)
      },
    })

    const call = callUnary(cluster.channel({ servers: [address] }), TestService.say, 'hi')
    const failure = expect(call).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    await arrived.promise
    await server.close(10)
    await failure
  })
})
