import { once } from 'node:events'
import { createServer as createTcpServer } from 'node:net'
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { KeelsonError } from '../errors/index.ts'
import { startPortHere } from '../port/index.ts'
import { createFakeClock } from '../testing/index.ts'
import { createCertificateSource } from './certificates.ts'
import { callStream, callUnary, openSession } from './client.ts'
import type { DuplexSession } from './duplex.ts'
import { collect, createTestCluster, type TestCluster, TestService } from './fixture.ts'

let cluster: TestCluster

beforeAll(async () => {
  cluster = await createTestCluster()
})

afterAll(() => cluster.close())

/** Returns an address on which no server listens. */
async function unusedAddress(): Promise<string> {
  const server = createTcpServer()
  server.listen(0, '127.0.0.1')
  await once(server, 'listening')

  const address = server.address()
  server.close()
  await once(server, 'close')
  return `127.0.0.1:${typeof address === 'object' ? address?.port : 0}`
}

const echo = { say: async (text: string) => text }

describe("a client's TLS and credentials handling", () => {
  it("reports an error if the trusted CA did not sign the server's certificate", async () => {
    const { address } = await cluster.start(echo)
    const stranger = await createTestCluster()
    const authorityPem = stranger.authority.certificatePem
    const channel = cluster.channel({ servers: [address], authorityPem })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      message: `the server at ${address} cannot prove that it belongs to this cluster`,
      cause: { message: expect.stringMatching(/certificate/) },
    })
  })

  it.each([
    ['ahead', '2090-01-01T08', '2090-01-01T06:00:00.000Z to 2090-01-01T09:00:00.000Z'],
    ['behind', '2020-01-01T08', '2020-01-01T06:00:00.000Z to 2020-01-01T09:00:00.000Z'],
  ])("names the certificate's dates if the server's clock is %s", async (_, hour, dates) => {
    const other = await createTestCluster(createFakeClock({ now: Date.parse(`${hour}:00:00Z`) }))
    onTestFinished(() => other.close())

    const { address } = await other.start(echo)
    const call = callUnary(other.channel({ servers: [address] }), TestService.say, 'hi')
    await expect(call).rejects.toMatchObject({
      code: 'UNAUTHENTICATED',
      message: expect.stringContaining(`is valid from ${dates}, but the time here is 20`),
    })
  })

  it('refuses a malformed token without including the token in the error', async () => {
    const { address } = await cluster.start(echo)
    for (const token of ['kut.secret\n', 'kut.secr\u00e9t', 'k\0u\0t\0']) {
      expect(() => cluster.channel({ servers: [address], token })).toThrow(
        /^the token contains invalid characters; check that it was saved or pasted as plain text$/,
      )
    }
  })

  it("reports an error if the server's certificate is for another hostname", async () => {
    const { authority } = cluster
    const cases: [hosts: { ip?: string[]; dns?: string[] }, called: string][] = [
      [{ ip: ['127.0.0.2'] }, '127.0.0.1'],
      [{ dns: ['elsewhere'] }, 'localhost'],
    ]

    for (const [hosts, called] of cases) {
      const pair = await cluster.serverCertificate(hosts)
      const certificates = createCertificateSource(authority.certificatePem, pair)
      const { address } = await cluster.start(echo, { certificates })
      const channel = cluster.channel({ servers: [address.replace('127.0.0.1', called)] })
      await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
        code: 'UNAUTHENTICATED',
        cause: { message: expect.stringContaining('does not match certificate') },
      })
    }
  })

  it('reaches a server by name as well as by address', async () => {
    const { address } = await cluster.start(echo)
    const channel = cluster.channel({ servers: [address.replace('127.0.0.1', 'localhost')] })
    expect(await callUnary(channel, TestService.say, 'hi')).toBe('hi')
  })

  it("refuses a server that presents an agent's certificate", async () => {
    const certificates = createCertificateSource(
      cluster.authority.certificatePem,
      await cluster.agentCertificate('n1'),
    )

    const { address } = await cluster.start(echo, { certificates })
    await expect(
      callUnary(cluster.channel({ servers: [address] }), TestService.say, 'hi'),
    ).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  })

  it.each([
    ['no server', { servers: [] }],
    ['an address without a port', { servers: ['host'] }],
    ['a CA that is not a certificate', { servers: ['host:1'], authorityPem: 'hello' }],
  ])('refuses invalid channel options: %s', (_, options) => {
    expect(() => cluster.channel(options)).toThrow(
      expect.objectContaining({ code: 'INVALID_ARGUMENT' }),
    )
  })
})

describe('a client with several servers', () => {
  it('names an unreachable server in the error', async () => {
    const address = await unusedAddress()
    await expect(
      callUnary(cluster.channel({ servers: [address] }), TestService.say, 'hi'),
    ).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: `cannot reach ${address}`,
      cause: { message: `connect ECONNREFUSED ${address}` },
    })
  })

  it('names all servers when none answers', async () => {
    const [one, two] = [await unusedAddress(), await unusedAddress()]
    const channel = cluster.channel({ servers: [one, two] })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: 'none of 2 servers answered',
      details: [
        `cannot reach ${one}: connect ECONNREFUSED ${one}`,
        `cannot reach ${two}: connect ECONNREFUSED ${two}`,
      ],
    })
  })

  it('tries the next server when one is down, unresponsive or not serving', async () => {
    const silent = createTcpServer((socket) => socket.resume())
    silent.listen(0, '127.0.0.1')
    await once(silent, 'listening')

    const silentAddress = silent.address()
    const standby = await cluster.start({
      say: () => Promise.reject(new KeelsonError('UNAVAILABLE', 'not the leader')),
      // biome-ignore lint/correctness/useYield: it refuses before its first item.
      async *count() {
        throw new KeelsonError('UNAVAILABLE', 'not the leader')
      },
    })

    const leader = await cluster.start({
      ...echo,
      async *count(n: number) {
        yield { n }
      },
    })

    const servers = [
      await unusedAddress(),
      `127.0.0.1:${typeof silentAddress === 'object' ? silentAddress?.port : 0}`,
      standby.address,
      leader.address,
    ]

    const channel = cluster.channel({ servers, connectTimeoutMs: 3_000 })
    expect(await callUnary(channel, TestService.say, 'hi')).toBe('hi')
    expect(channel.connections().map(({ address }) => address)[0]).toBe(leader.address)

    const fresh = cluster.channel({ servers, connectTimeoutMs: 3_000 })
    expect(await collect(callStream(fresh, TestService.count, 7))).toEqual([{ n: 7 }])
    channel.close()
    fresh.close()
    silent.close()
  })

  it('does not retry a call that may have taken effect', async () => {
    let calls = 0
    const arrived = Promise.withResolvers<void>()
    const port = startPortHere()

    const say = () => {
      calls++
      arrived.resolve()
      return new Promise(() => undefined)
    }

    const dying = await cluster.start({ say }, { port })
    const other = await cluster.start({
      say: async () => {
        calls++
      },
    })

    const channel = cluster.channel({ servers: [dying.address, other.address] })
    const call = callUnary(channel, TestService.say, 'hi')
    const failure = expect(call).rejects.toMatchObject({
      code: 'UNAVAILABLE',
      message: expect.stringContaining('the request may have been applied'),
    })

    await arrived.promise
    port.line.close()
    await failure
    expect(calls).toBe(1)
  })

  it('does not try another server when the outcome of the call is unknown', async () => {
    const reason = 'outcome-unknown'
    const first = await cluster.start({
      say: () => Promise.reject(new KeelsonError('UNAVAILABLE', 'no answer', { reason })),
    })

    const second = await cluster.start(echo)
    const channel = cluster.channel({ servers: [first.address, second.address] })
    const call = callUnary(channel, TestService.say, 'hi')
    await expect(call).rejects.toMatchObject({ code: 'UNAVAILABLE', reason })
  })

  it('does not try another server after an error that is unrelated to availability', async () => {
    const first = await cluster.start({
      say: () => Promise.reject(new KeelsonError('NOT_FOUND', 'no such volume')),
    })

    const second = await cluster.start(echo)
    const channel = cluster.channel({ servers: [first.address, second.address] })
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'NOT_FOUND',
    })
  })
})

describe('cancelling a call', () => {
  it('works before, during and after connecting', async () => {
    const { address } = await cluster.start({ say: () => new Promise(() => undefined) })
    const channel = cluster.channel({ servers: [address] })
    const aborted = AbortSignal.abort(new Error('ctrl-c'))
    await expect(
      callUnary(channel, TestService.say, 'hi', { signal: aborted }),
    ).rejects.toMatchObject({ code: 'CANCELLED', cause: { message: 'ctrl-c' } })
    await expect(
      callStream(channel, TestService.count, 1, { signal: aborted }).next(),
    ).rejects.toMatchObject({ code: 'CANCELLED' })
    await expect(openSession(channel, TestService.chat, { signal: aborted })).rejects.toMatchObject(
      { code: 'CANCELLED' },
    )
  })

  it('a call on an already closed channel is not sent', async () => {
    const { address } = await cluster.start(echo)
    const channel = cluster.channel({ servers: [address] })
    channel.close()
    await expect(callUnary(channel, TestService.say, 'hi')).rejects.toMatchObject({
      code: 'CANCELLED',
    })
  })
})

describe('server streams', () => {
  it('deliver all messages in order, and then end', async () => {
    const { address } = await cluster.start({
      async *count(to) {
        for (let n = 0; n < to; n++) yield { n }
      },
    })

    const channel = cluster.channel({ servers: [address] })
    const numbers = await collect(callStream(channel, TestService.count, 200))
    expect(numbers.map(({ n }) => n)).toEqual(Array.from({ length: 200 }, (_, n) => n))
    expect(await collect(callStream(channel, TestService.count, -1))).toEqual([])
  })

  it('are refused while a connection is at its stream limit, and accepted again once other streams end', async () => {
    const { address } = await cluster.start(
      {
        async *count(_, { signal }) {
          yield { n: 0 }
          await once(signal, 'abort')
        },
        say: async (text) => text,
      },
      { maxStreams: 2 },
    )

    const channel = cluster.channel({ servers: [address] })
    const open = () => callStream(channel, TestService.count, 1)
    const streams = [open(), open()]
    await Promise.all(streams.map((stream) => stream.next()))
    await expect(open().next()).rejects.toMatchObject({
      code: 'RESOURCE_EXHAUSTED',
      message: 'this connection has reached its limit of 2 open streams',
    })
    expect(await callUnary(channel, TestService.say, 'others go on')).toBe('others go on')

    const another = cluster.channel({ servers: [address] })
    expect((await callStream(another, TestService.count, 1).next()).value).toEqual({ n: 0 })
    await streams[0]?.return()
    await expect
      .poll(
        async () =>
          (
            await open()
              .next()
              .catch(() => undefined)
          )?.value,
      )
      .toEqual({ n: 0 })
  })

  it("stop the server's handler when the reader breaks or aborts, or the handler throws", async () => {
    const ended: string[] = []
    const finished = [0, 1, 2].map(() => Promise.withResolvers<void>())
    let calls = 0
    const { address } = await cluster.start({
      async *count(kind, { signal }) {
        const call = finished[calls++]
        try {
          yield { n: 0 }
          if (kind === 3) throw new KeelsonError('DATA_LOSS', 'disk gone')

          await once(signal, 'abort')
        } finally {
          ended.push(signal.aborted ? signal.reason.code : 'open')
          call?.resolve()
        }
      },
    })

    const channel = cluster.channel({ servers: [address] })
    for await (const _ of callStream(channel, TestService.count, 1)) break
    await finished[0]?.promise

    const abort = new AbortController()
    const stream = callStream(channel, TestService.count, 2, { signal: abort.signal })
    await stream.next()

    const waiting = expect(stream.next()).rejects.toMatchObject({ code: 'CANCELLED' })
    abort.abort()
    await waiting
    await finished[1]?.promise

    const failing = callStream(channel, TestService.count, 3)
    await failing.next()
    await expect(failing.next()).rejects.toMatchObject({ code: 'DATA_LOSS', message: 'disk gone' })
    await finished[2]?.promise
    expect(ended).toEqual(['CANCELLED', 'CANCELLED', 'open'])
  })

  it('apply backpressure for a slow reader', async () => {
    let produced = 0
    const { address } = await cluster.start({
      async *count() {
        for (;;) {
          produced++
          yield { n: produced, padding: 'x'.repeat(64 * 1024) }
        }
      },
    })

    const stream = callStream(cluster.channel({ servers: [address] }), TestService.count, 1)
    for (let read = 0; read < 200; read++) {
      await stream.next()
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
      expect(produced - read).toBeLessThan(100)
    }

    await stream.return()
  })
})

describe('bidirectional streams (sessions)', () => {
  type Session = DuplexSession<string, string>

  /** A server whose sessions are handed to the test. */
  async function sessions() {
    const waiting: ((session: Session) => void)[] = []
    const port = startPortHere()

    const chat = async (session: Session) => {
      waiting.shift()?.(session)
      await once(session.signal, 'abort')
    }

    const started = await cluster.start({ chat }, { port })
    const channel = cluster.channel({ servers: [started.address] })
    return {
      ...started,
      die: () => port.line.close(),
      async open(signal?: AbortSignal): Promise<[client: Session, server: Session]> {
        const server = new Promise<Session>((resolve) => waiting.push(resolve))
        const client = await openSession(channel, TestService.chat, signal ? { signal } : {})
        return [client, await server]
      },
    }
  }

  it('carry messages both ways in order', async () => {
    const { open } = await sessions()
    const [client, server] = await open()
    const numbers = Array.from({ length: 300 }, (_, n) => String(n))
    const sending = Promise.all(numbers.map((n) => client.send(n)))
    const received: string[] = []
    for await (const message of server) {
      received.push(message)
      if (received.length === numbers.length) break
    }

    await sending
    expect(received).toEqual(numbers)
    expect(server.offer('welcome')).toBe(true)

    const replies = client[Symbol.asyncIterator]()
    expect((await replies.next()).value).toBe('welcome')
    client.close()
    expect(await collect(server)).toEqual([])
    server.close()
    expect((await replies.next()).done).toBe(true)
  })

  it('end with the server’s error on both sides', async () => {
    const { open } = await sessions()
    const [client, server] = await open()
    await server.send('last words')
    server.close(new KeelsonError('PERMISSION_DENIED', 'n1 may not speak for n2'))

    const received: string[] = []

    const loop = async () => {
      for await (const message of client) received.push(message)
    }

    const refused = { code: 'PERMISSION_DENIED', message: 'n1 may not speak for n2' }
    await expect(loop()).rejects.toMatchObject(refused)
    expect(received).toEqual(['last words'])
    expect(client.signal.reason).toMatchObject(refused)
    await expect(client.send('x')).rejects.toMatchObject(refused)
    expect(client.offer('x')).toBe(false)
    await expect(server.send('x')).rejects.toMatchObject(refused)
  })

  it('end on the server when the client cancels or vanishes', async () => {
    const { open } = await sessions()
    const [client, server] = await open()
    const reading = expect(collect(server)).rejects.toMatchObject({ code: 'CANCELLED' })
    client.close(new KeelsonError('CANCELLED', 'enough'))
    await reading
    expect(server.signal.reason).toMatchObject({ code: 'CANCELLED' })
    await expect(server.send('x')).rejects.toMatchObject({ code: 'CANCELLED' })

    const abort = new AbortController()
    const [, abandoned] = await open(abort.signal)
    abort.abort()
    if (!abandoned.signal.aborted) await once(abandoned.signal, 'abort')

    expect(abandoned.signal.reason).toMatchObject({ code: 'CANCELLED' })
  })

  it('end on the client when the server dies', async () => {
    const { open, die } = await sessions()
    const [client] = await open()
    die()
    await expect(collect(client)).rejects.toMatchObject({ code: 'UNAVAILABLE' })
  })

  it.each(['client', 'server'])('block the %s while its peer does not read', async (sender) => {
    const { open } = await sessions()
    const pair = await open()
    const [from, to] = sender === 'client' ? pair : [pair[1], pair[0]]
    const message = 'x'.repeat(64 * 1024)
    const incoming = to[Symbol.asyncIterator]()

    let sent = 0
    const sending = Array.from({ length: 300 }, () => from.send(message).then(() => sent++))
    for (let read = 1; read <= 300; read++) {
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
      expect(sent - read).toBeLessThan(100)
      await incoming.next()
    }

    await Promise.all(sending)

    let offered = 0
    for (let read = 1; read <= 100; read++) {
      for (let turn = 0; turn < 5; turn++) await new Promise(setImmediate)
      while (offered - read < 200 && from.offer(message)) offered++
      expect(offered - read).toBeLessThan(100)
      await incoming.next()
    }
  })

  it('fail to open if the server refuses them, but move to the next server after UNAVAILABLE', async () => {
    const refusing = await cluster.start(
      {},
      {
        authenticator: {
          user: () => {
            throw new KeelsonError('UNAUTHENTICATED', 'nobody')
          },
          node: () => ({ kind: 'node', node: 'n1' }),
        },
      },
    )

    const denied = cluster.channel({ servers: [refusing.address], token: 'x' })
    await expect(openSession(denied, TestService.chat)).rejects.toMatchObject({
      code: 'UNIMPLEMENTED',
    })

    const standby = await cluster.start({
      chat: () => Promise.reject(new KeelsonError('UNAVAILABLE', 'not the leader')),
    })

    const leader = await cluster.start({
      async chat(session) {
        await session.send('leader')
      },
    })

    const channel = cluster.channel({
      servers: [await unusedAddress(), standby.address, leader.address],
    })

    const first = await openSession(channel, TestService.chat)
    await expect(collect(first)).rejects.toMatchObject({ code: 'UNAVAILABLE' })

    const second = await openSession(channel, TestService.chat)
    expect(await collect(second)).toEqual(['leader'])
  })
})
