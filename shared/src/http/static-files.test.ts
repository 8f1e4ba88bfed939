import { mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs'
import { createServer, get, type IncomingMessage } from 'node:http'
import type { AddressInfo } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { createGunzip } from 'node:zlib'
import { expect, it } from 'vitest'
import { loadStaticFiles } from './static-files.ts'

const HASH = '0123456789ab'

it('the static file server serves the files in its directory, and no others', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'keelson-pages-'))
  mkdirSync(join(directory.path, HASH))
  writeFileSync(join(directory.path, 'index.html'), '<title>Keelson</title>')
  writeFileSync(join(directory.path, HASH, 'main.js'), 'let a = 1\n'.repeat(100))

  const pages = await loadStaticFiles(directory.path)
  await using server = createServer(({ headers, method = '', url = '' }, response) => {
    if (!pages({ headers, method, url }, response)) response.writeHead(404).end()
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))

  const { port } = server.address() as AddressInfo
  const ask = (path: string, headers = {}) =>
    new Promise<IncomingMessage>((resolve, reject) =>
      get({ host: '127.0.0.1', port, path, headers, agent: false }, resolve).on('error', reject),
    )

  const page = await ask('/?from=mail')
  expect(page.headers).toMatchObject({
    'cache-control': 'no-cache',
    'content-security-policy': expect.stringContaining("frame-ancestors 'none'"),
    'content-type': 'text/html; charset=utf-8',
  })
  expect(await text(page)).toBe('<title>Keelson</title>')

  const script = await ask(`/${HASH}/main.js`, { 'accept-encoding': 'br, gzip' })
  expect(script.headers['cache-control']).toContain('immutable')
  expect(Number(script.headers['content-length'])).toBeLessThan(100)
  expect(await text(script.pipe(createGunzip()))).toHaveLength(1_000)

  for (const path of ['/nothing', '/../pages.ts', `/${HASH}/`, '/index.html/']) {
    expect((await ask(path)).resume().statusCode, path).toBe(404)
  }
})

it('the static file server serves no page if the web console has not been built', async () => {
  const pages = await loadStaticFiles(join(tmpdir(), 'keelson-no-such-directory'))
  expect(pages({ headers: {}, method: 'GET', url: '/' } as never, {} as never)).toBe(false)
})
