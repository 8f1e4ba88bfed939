import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  apiServerError,
  type Connection,
  connectToApiServer,
  parseWarningHeader,
} from './connection.ts'

/** Paths that were asked for, and what is answered to each. */
const answers: Record<string, [status: number, body: string]> = {
  '/one': [200, '{"a":1}'],
  '/lines': [200, '{"a":1}\n\n{"a":"\\u2028ü"}\n'],
  '/gone': [410, '{"message":"too old"}'],
}

const server = createServer((request, response) => {
  const [status, body] = answers[request.url!.split('?')[0]!] ?? [404, 'no such page']
  response.writeHead(status).end(body)
})

let directory: string
let connection: Connection

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-kubeconfig-'))
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  const { port } = server.address() as { port: number }
  const cluster = { server: `http://127.0.0.1:${port}/`, 'insecure-skip-tls-verify': true }
  const config = {
    'current-context': 'x',
    contexts: [{ name: 'x', context: { cluster: 'x', user: 'x' } }],
    clusters: [{ name: 'x', cluster }],
    users: [{ name: 'x', user: {} }],
  }

  // As a shell on Windows saves it.
  const text = `\uFEFF${JSON.stringify(config, undefined, 2).replaceAll('\n', '\r\n')}`
  await writeFile(join(directory, 'config'), text, 'utf16le')
  await writeFile(join(directory, 'empty'), '')
  connection = await connectToApiServer(join(directory, 'config'))
})
afterAll(async () => {
  server.close()
  await rm(directory, { recursive: true })
})

it('parses JSON responses, line-delimited streams and errors', async () => {
  expect(await connection.ask({ path: '/one', query: { x: 'a&b' } })).toEqual({ a: 1 })
  const lines: unknown[] = []
  for await (const line of connection.lines({ path: '/lines' })) lines.push(line)
  expect(lines).toEqual([{ a: 1 }, { a: '\u2028ü' }])
  await expect(connection.ask({ path: '/gone' })).rejects.toMatchObject({
    code: 'OUT_OF_RANGE',
    message: 'too old',
  })
})

it.each(['empty', 'missing'])(
  'fails with an error that names the kubeconfig path if the file is %s',
  async (name) => {
    await expect(connectToApiServer(join(directory, name))).rejects.toMatchObject({
      code: 'INVALID_ARGUMENT',
      message: expect.stringContaining(join(directory, name)),
    })
  },
)

it.each([
  [409, '{"reason":"AlreadyExists","message":"it exists"}', 'ALREADY_EXISTS', 'it exists'],
  [409, '{"reason":"Conflict","message":"changed"}', 'ABORTED', 'changed'],
  [500, '<html>', 'UNAVAILABLE', '<html>'],
  [503, '', 'UNAVAILABLE', 'the API server answered 503'],
])(
  'maps the HTTP status %i with the body %s to the error code %s',
  (status, text, code, message) => {
    expect(apiServerError(status, text)).toMatchObject({ code, message })
  },
)

it('extracts the text of a Warning header', () => {
  const header = Buffer.from('299 - "spec.a is not known; did you mean \\"b\\"? …"').toString(
    'latin1',
  )

  expect(parseWarningHeader(header)).toBe('spec.a is not known; did you mean "b"? …')
})
