import { once } from 'node:events'
import { connect } from 'node:http2'
import { afterAll, expect, it } from 'vitest'
import { KeelsonError } from '../errors/index.ts'
import { ErrorDetail, RpcStatus } from '../gen/keelson/v1/error.ts'
import { sleep, systemClock } from '../runtime/index.ts'
import { callUnary } from './client.ts'
import { createTestCluster, TestService } from './fixture.ts'
import type { ReportCodec } from './status.ts'

const reports: ReportCodec = {
  typeUrl: 'type.googleapis.com/test.Report',
  encode: (report) => Buffer.from(JSON.stringify(report)),
  decode: (bytes) => JSON.parse(Buffer.from(bytes).toString()),
  shorten: (report, maxItems) => (report as string[]).slice(0, maxItems),
}

const lines = (letter: string): string[] => new Array(50).fill(letter.repeat(400))

const ERRORS: Readonly<Record<string, KeelsonError>> = {
  report: new KeelsonError('NOT_FOUND', 'no room', { report: lines('r') }),
  lines: new KeelsonError('NOT_FOUND', 'no room', { details: lines('d') }),
  message: new KeelsonError('NOT_FOUND', `no room${' "x"'.repeat(700)}`),
  unicode: new KeelsonError('NOT_FOUND', `no room${'語'.repeat(9_000)}`, { details: lines('語') }),
}

const cluster = await createTestCluster()
afterAll(() => cluster.close())

async function say(name: string): Promise<never> {
  // Long enough for an overflowed timer to fire first.
  await sleep(systemClock, 10)
  throw ERRORS[name]
}

const { address } = await cluster.start({ say }, { reports })

/** The trailers of a refused call, as they are on the wire. */
async function trailersOf(name: string, headers: object = {}): Promise<Record<string, string>> {
  const session = connect(`https://${address}`, { ca: cluster.authority.certificatePem })
  const { path, requestSerialize } = TestService.say
  const body = requestSerialize(name)
  const grpc = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
  const stream = session.request({ ...grpc, ...headers })
  stream.end(Buffer.concat([Buffer.from([0, 0, 0, 0, body.length]), body]))

  const [trailers] = await once(stream, 'response')
  session.destroy()
  return trailers
}

const statusIn = (trailers: Record<string, string>): RpcStatus =>
  RpcStatus.decode(Buffer.from(trailers['grpc-status-details-bin']!, 'base64'))

it.each(Object.keys(ERRORS))(
  'the gRPC trailers of an error stay under 8 KiB: large %s',
  async (name) => {
    const trailers = await trailersOf(name)
    const sizes = Object.entries(trailers).map(([key, value]) => `${key}${value}`.length + 32)
    expect(sizes.reduce((a, b) => a + b)).toBeLessThan(8_192)
    expect(statusIn(trailers).message).toMatch(/^no room/)
    expect(statusIn(trailers).message).toBe(decodeURI(trailers['grpc-message']!))
  },
)

it("a standard gRPC client gets the start of a large error report, and Keelson's client gets the whole report", async () => {
  const { report } = ErrorDetail.decode(statusIn(await trailersOf('report')).details[0]!.value)
  expect(reports.decode(report!.value)).toHaveLength(10)
  const call = callUnary(
    cluster.channel({ servers: [address], reports }),
    TestService.say,
    'report',
  )

  await expect(call).rejects.toMatchObject({ report: lines('r') })
})

it.each(['600H', '2147484S', '99999999H'])(
  'the server runs a call with the very long gRPC timeout %s',
  async (timeout) => {
    expect((await trailersOf('lines', { 'grpc-timeout': timeout }))['grpc-status']).toBe('5')
  },
)

it.each([2 ** 31 - 1, 2 ** 32, 2 ** 53])(
  "Keelson's client accepts a call timeout of %d ms",
  async (timeoutMs) => {
    const channel = cluster.channel({ servers: [address] })
    const call = callUnary(channel, TestService.say, 'lines', { timeoutMs })
    await expect(call).rejects.toMatchObject({ code: 'NOT_FOUND' })
  },
)

it("Keelson's client skips a server whose name does not resolve", async () => {
  // The label is too long for DNS, so no query is sent.
  const channel = cluster.channel({ servers: [`${'x'.repeat(64)}.invalid:1`, address] })
  const call = callUnary(channel, TestService.say, 'lines')
  await expect(call).rejects.toMatchObject({ code: 'NOT_FOUND' })
})
