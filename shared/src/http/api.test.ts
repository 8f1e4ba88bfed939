import { once } from 'node:events'
import { connect } from 'node:http2'
import { Agent } from 'node:https'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { connect as connectTls, type TLSSocket } from 'node:tls'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { PlacementReport, VolumeServiceService } from '../api/index.ts'
import { KeelsonError } from '../errors/index.ts'
import { createTestCluster, type TestCluster, TestService, TOKEN } from '../grpc/fixture.ts'
import {
  callUnary,
  createCertificateSource,
  type ServerOptions,
  type ServiceHandlers,
} from '../grpc/index.ts'
import { fetchTestResponse, send, type TestRequest } from './fixture.ts'
import { createHttpApi } from './index.ts'

type Volumes = ServiceHandlers<typeof VolumeServiceService>

const GET = '/keelson.v1.VolumeService/GetVolume'
const WATCH = '/keelson.v1.VolumeService/WatchVolumes'
const AUTHORIZED = { authorization: `Bearer ${TOKEN}` }

let cluster: TestCluster
let trust: { readonly ca: string }

beforeAll(async () => {
  cluster = await createTestCluster()
  trust = { ca: cluster.authority.certificatePem }
})

afterAll(() => cluster.close())

/** A server of volumes, and how to ask it. */
async function serve(volumes: Volumes, options: Partial<ServerOptions> = {}) {
  const web = createHttpApi({ clusterId: 'c1', checkReady: () => undefined })
  const started = await cluster.start(
    { say: async (said) => said },
    { web, ...options },
    (server) => server.serve(VolumeServiceService, volumes),
  )

  const { address } = started
  return {
    ...started,
    ask: (path: string, question?: TestRequest) =>
      fetchTestResponse(address, path, { ...trust, ...question }),
    send: (path: string, question?: TestRequest) => send(address, path, { ...trust, ...question }),
  }
}

function volume(name: string, labels: Record<string, string> = {}) {
  const meta = { name, uid: '', labels, generation: 0n, resourceVersion: 7n }
  return { spec: undefined, status: undefined, meta: { ...meta, ...NO_TIMES } }
}

const NO_TIMES = { tenant: undefined, createdAt: undefined, deletionRequestedAt: undefined }

const echo: Volumes = {
  getVolume: async ({ name }, { identity }) => ({
    volume: volume(name, Object.fromEntries(Object.entries(identity))),
  }),
}

describe('an HTTP API call', () => {
  it('is answered in proto3 JSON, whether the caller sends a token, a certificate or no credentials', async () => {
    const { ask } = await serve(echo)

    const labelsFor = async (question: TestRequest) => {
      const { status, text } = await ask(GET, { body: { name: 'data' }, ...question })
      expect(status).toBe(200)
      const { meta } = JSON.parse(text).volume
      expect(meta).toMatchObject({ name: 'data', resourceVersion: '7' })
      return meta.labels
    }

    const user = { kind: 'user', name: 'ada', role: 'admin' }
    expect(await labelsFor({ headers: AUTHORIZED })).toEqual(user)
    expect(await labelsFor({})).toEqual({ kind: 'anonymous' })

    const { certificatePem: cert, privateKeyPem: key } = await cluster.agentCertificate('n1')
    expect(await labelsFor({ cert, key })).toEqual({ kind: 'node', node: 'n1' })
    expect(await labelsFor({ cert, key, headers: AUTHORIZED })).toEqual(user)
  })

  it('without a body is treated as an empty message', async () => {
    const { ask } = await serve(echo)
    const asked = ask(GET, { headers: { 'content-type': 'application/x-www-form-urlencoded' } })
    expect(await asked).toMatchObject({ status: 200 })
  })

  it('is answered with security headers', async () => {
    const { ask } = await serve(echo)
    expect((await ask(GET)).headers).toMatchObject({
      'cache-control': 'no-store',
      'content-type': 'application/json',
      'x-content-type-options': 'nosniff',
    })
  })

  it('ends at its deadline, whatever its handler does', async () => {
    const late = Promise.withResolvers<never>()
    const reasons: unknown[] = []
    const { ask } = await serve({
      getVolume(_, { signal }) {
        signal.addEventListener('abort', () => reasons.push(signal.reason.code))
        return late.promise
      },
    })

    const { status, text } = await ask(GET, { headers: { 'grpc-timeout': '20m' } })
    expect(status).toBe(504)
    expect(JSON.parse(text)).toMatchObject({ code: 4 })
    expect(reasons).toEqual(['DEADLINE_EXCEEDED'])
    late.reject(new KeelsonError('ABORTED', 'too late'))
  })

  it('is cancelled when its client disconnects', async () => {
    const arrived = Promise.withResolvers<AbortSignal>()
    const { logged, send } = await serve({
      getVolume(_, { signal }) {
        arrived.resolve(signal)
        return new Promise((_, reject) =>
          signal.addEventListener('abort', () => reject(signal.reason)),
        )
      },
    })

    const { answer, request } = send(GET)
    const signal = await arrived.promise
    request.destroy()
    await expect(answer).rejects.toThrow()
    if (!signal.aborted) await once(signal, 'abort')

    expect(signal.reason).toMatchObject({ code: 'CANCELLED' })
    expect(logged).toEqual([])
  })

  it('succeeds among a thousand concurrent calls', async () => {
    const { ask } = await serve(echo)
    const names = Array.from({ length: 1_000 }, (_, index) => `v${index}`)
    const agent = new Agent({ keepAlive: true, maxSockets: 100 })
    const answers = await Promise.all(names.map((name) => ask(GET, { agent, body: { name } })))
    agent.destroy()
    expect(answers.map(({ text }) => JSON.parse(text).volume.meta.name)).toEqual(names)
  })
})

describe('an HTTP API error', () => {
  it('has the matching HTTP status and the same details as over gRPC', async () => {
    const report = { summary: 'no host has room' }
    const typeUrl = 'type.googleapis.com/keelson.v1.PlacementReport'
    const { ask, logged } = await serve(
      {
        getVolume: () =>
          Promise.reject(
            new KeelsonError('FAILED_PRECONDITION', 'no place', {
              reason: 'not-placeable',
              details: ['needs 5 GiB'],
              report,
            }),
          ),
      },
      {
        reports: {
          typeUrl,
          encode: (value) => PlacementReport.encode(PlacementReport.fromJSON(value)).finish(),
          decode: PlacementReport.decode,
        },
      },
    )

    const { status, text } = await ask(GET)
    expect(status).toBe(400)
    expect(JSON.parse(text)).toEqual({
      code: 9,
      message: 'no place',
      details: [
        {
          '@type': 'type.googleapis.com/keelson.v1.ErrorDetail',
          reason: 'not-placeable',
          lines: ['needs 5 GiB'],
          report: { '@type': typeUrl, ...report },
        },
      ],
    })
    expect(logged).toEqual([])
  })

  it('reveals its details only in the server log if it is unexpected', async () => {
    const bug = new TypeError('cannot read password of undefined')
    const { ask, logged } = await serve({ getVolume: () => Promise.reject(bug) })
    const { status, text } = await ask(GET)
    expect(status).toBe(500)
    expect(text).toMatch(/^\{"code":13,"message":"internal error \S+; the server's log has the/)
    expect(logged).toMatchObject([[{ err: bug, method: GET }, 'call failed']])
  })
})

describe('a request', () => {
  const json = { 'content-type': 'application/json' }
  const refusals: [
    what: string,
    path: string,
    question: TestRequest,
    status: number,
    why: string,
  ][] = [
    ['to an unknown path', '/', {}, 404, 'there is nothing at this path'],
    [
      'to a misspelt method',
      GET.replace('Get', 'Gte'),
      {},
      404,
      `there is nothing at this path; did you mean "${GET}"?`,
    ],
    ['to another service', '/test.Test/Say', {}, 404, 'there is nothing at this path'],
    ['by GET', GET, { method: 'GET' }, 405, `${GET} takes POST only`],
    ['from another origin', GET, { headers: { origin: 'https://x.test' } }, 403, 'https://x.te'],
    [
      'from a null origin',
      GET,
      { headers: { origin: 'null' } },
      403,
      'cross-origin requests from null are not',
    ],
    ['with a wrong token', GET, { headers: { authorization: 'Bearer x' } }, 401, 'unknown token'],
    ['as a form', GET, { body: 'a=b', headers: { 'content-type': 'x/y' } }, 415, 'the body is x/y'],
    [
      'with a gzip body',
      GET,
      { body: 'x', headers: { 'content-encoding': 'gzip' } },
      415,
      'gzip is not supported',
    ],
    ['with half a body', GET, { body: '{"name":' }, 400, 'the body is not JSON: Unexpected end'],
    ['in Latin-1', GET, { body: Buffer.from('"\xe4"', 'latin1') }, 400, 'it is not in UTF-8'],
    ['with a list', GET, { body: '[]' }, 400, 'it is a list, not a mapping'],
    ['with a null body', GET, { body: 'null' }, 400, 'the document is empty'],
    ['with a typo', GET, { body: { nam: 'a' } }, 400, 'nam is not known; did you mean "name"?'],
    [
      'with an oversized body',
      GET,
      { body: `"${'x'.repeat(5_000)}"` },
      413,
      'is larger than the limit of 4 KiB',
    ],
    [
      'with an oversized chunked body',
      GET,
      { body: `"${'x'.repeat(5_000)}"`, headers: { 'transfer-encoding': 'chunked' } },
      413,
      'is larger than the limit of 4 KiB',
    ],
    ['with a bad timeout', GET, { headers: { 'grpc-timeout': 'soon' } }, 400, 'not a time such'],
  ]

  it.each(refusals)(
    '%s is refused, and the next request succeeds',
    async (_, path, question, status, why) => {
      const { ask } = await serve(echo, { maxMessageBytes: 4_096 })
      const agent = new Agent({ keepAlive: true, maxSockets: 1 })
      const headers = { ...json, ...(question.headers as object) }
      const answer = await ask(path, { agent, ...question, headers })
      expect(answer.status).toBe(status)
      expect(JSON.parse(answer.text).message).toContain(why)
      expect(await ask(GET, { agent })).toMatchObject({ status: 200 })
      agent.destroy()
    },
  )

  it('from the same origin is accepted', async () => {
    const { address, ask } = await serve(echo)
    const headers = { origin: `https://${address}` }
    expect(await ask(GET, { headers })).toMatchObject({ status: 200 })
  })
})

describe('a streaming HTTP response', () => {
  it('is sent as JSON lines, also over HTTP/2 on the gRPC port', async () => {
    const { address } = await serve({
      async *watchVolumes({ name }) {
        for (const resourceVersion of [1n, 2n]) {
          yield { type: 1, volume: volume(name), resourceVersion }
        }
      },
    })

    const session = connect(`https://${address}`, trust)
    const stream = session.request({ ':method': 'POST', ':path': WATCH })
    stream.end('{"name":"data"}')

    const [headers] = await once(stream, 'response')
    expect(headers).toMatchObject({ ':status': 200, 'content-type': 'application/x-ndjson' })

    const lines = (await text(stream))
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))

    expect(lines).toMatchObject([
      { result: { type: 'WATCH_TYPE_ADDED', volume: { meta: { name: 'data' } } } },
      { result: { resourceVersion: '2' } },
    ])
    session.close()

    const channel = cluster.channel({ servers: [address] })
    expect(await callUnary(channel, TestService.say, 'hi')).toBe('hi')
  })

  it('reports an error as its HTTP status before the first message, and as its last line after that', async () => {
    const { ask } = await serve({
      async *watchVolumes({ name }) {
        if (name !== '') yield { type: 1, volume: volume(name), resourceVersion: 1n }
        throw new KeelsonError('OUT_OF_RANGE', 'too old', { reason: 'compacted' })
      },
    })

    const early = await ask(WATCH)
    expect(early).toMatchObject({ status: 400, headers: { 'content-type': 'application/json' } })
    expect(JSON.parse(early.text)).toMatchObject({ details: [{ reason: 'compacted' }] })

    const late = await ask(WATCH, { body: { name: 'data' } })
    expect(late.status).toBe(200)
    expect(JSON.parse(late.text.trim().split('\n').at(-1)!)).toEqual({
      error: JSON.parse(early.text),
    })
  })

  it('sends its headers and keepalive newlines even while there are no messages', async () => {
    const over = Promise.withResolvers<unknown>()
    const { send } = await serve(
      {
        // biome-ignore lint/correctness/useYield: it has nothing to say.
        async *watchVolumes(_, { signal }) {
          await once(signal, 'abort')
          over.resolve(signal.reason)
        },
      },
      { keepalive: { idleMs: 300, timeoutMs: 1_000 } },
    )

    const { answer, request } = send(WATCH)
    const response = await answer
    expect(response.statusCode).toBe(200)
    expect(String((await once(response, 'data'))[0])).toBe('\n')
    request.destroy()
    expect(await over.promise).toMatchObject({ code: 'CANCELLED' })
  })

  it('waits for a slow reader', async () => {
    let sent = 0
    const { send } = await serve({
      async *watchVolumes() {
        for (; sent < 1_000; sent++) {
          yield { type: 1, volume: volume('x'.repeat(64 * 1024)), resourceVersion: 1n }
        }
      },
    })

    const response = await send(WATCH).answer
    let before = -1
    while (sent > before) {
      before = sent
      await new Promise((resolve) => setTimeout(resolve, 100))
    }

    expect(sent).toBeLessThan(500)

    let lines = 0
    for await (const _ of createInterface({ input: response })) lines++
    expect(lines).toBe(1_000)
  })
})

describe('the server', () => {
  it('reports liveness on /healthz and readiness on /readyz', async () => {
    let problem: KeelsonError | undefined = new KeelsonError('UNAVAILABLE', 'it stands by')

    const checkReady = () => {
      if (problem) throw problem
    }

    const { ask } = await serve(echo, { web: createHttpApi({ clusterId: 'c1', checkReady }) })
    const get = { method: 'GET' }
    expect(await ask('/healthz', get)).toMatchObject({ status: 200, text: 'ok\n' })
    expect(await ask('/readyz', get)).toMatchObject({ status: 503, text: 'it stands by\n' })
    problem = undefined
    expect(await ask('/readyz?verbose', get)).toMatchObject({ status: 200, text: 'ready\n' })
  })

  it('chooses HTTP/2 if a client offers both HTTP versions, as some gRPC clients do', async () => {
    const { address } = await serve(echo)
    const [host, port] = address.split(':')
    const both = { ...trust, ALPNProtocols: ['http/1.1', 'h2'] }
    const socket = connectTls({ host: host!, port: Number(port), ...both })
    await once(socket, 'secureConnect')
    expect(socket.alpnProtocol).toBe('h2')
    socket.destroy()
  })

  it('presents a renewed certificate to new connections, and keeps existing connections', async () => {
    const first = await cluster.serverCertificate()
    const certificates = createCertificateSource(trust.ca, first)
    const { ask, send } = await serve(echo, { certificates })
    const agent = new Agent({ keepAlive: true, maxSockets: 1 })
    await ask(GET, { agent })

    const second = await cluster.serverCertificate()
    certificates.replace(second)

    const kept = send(GET, { agent })
    expect((await kept.answer).resume().statusCode).toBe(200)
    expect(kept.request.reusedSocket).toBe(true)

    const fresh = send(GET)
    const { socket } = await fresh.answer
    const shown = (socket as TLSSocket).getPeerX509Certificate()?.toString()
    expect(second.certificatePem).toContain(shown)
    agent.destroy()
  })

  it('ends streams when it closes, and lets a running call finish', async () => {
    const answer = Promise.withResolvers<{ volume: ReturnType<typeof volume> }>()
    const arrived = Promise.withResolvers<void>()
    const { send, server } = await serve({
      getVolume() {
        arrived.resolve()
        return answer.promise
      },
      async *watchVolumes(_, { signal }) {
        yield { type: 1, volume: volume('a'), resourceVersion: 1n }
        await once(signal, 'abort')
      },
    })

    const agent = new Agent({ keepAlive: true })
    const watch = await send(WATCH, { agent }).answer
    const call = send(GET, { agent })
    await arrived.promise

    // Nothing may wait for the end of this grace time: the test would not live to see it.
    const closed = server.close(1_000_000)
    expect(await text(watch)).toMatch(/\n\{"error":\{"code":14,"message":"the server is shutting/)
    answer.resolve({ volume: volume('b') })
    expect(JSON.parse(await text(await call.answer))).toMatchObject({ volume: { meta: {} } })
    await closed
    agent.destroy()
  })
})
