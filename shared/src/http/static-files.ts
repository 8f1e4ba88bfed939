/** Serves the web console's static files from memory; they are few and small. */
import { readdir, readFile } from 'node:fs/promises'
import { extname, join, relative, sep } from 'node:path'
import { gzipSync } from 'node:zlib'
import type { WebRequest, WebResponse } from '../grpc/index.ts'

/** Answers a request for a file; false if there is none. */
export type StaticFileHandler = (
  request: Pick<WebRequest, 'headers' | 'method' | 'url'>,
  response: Pick<WebResponse, 'writeHead'> & { end(body?: Buffer): void },
) => boolean

const TYPES: Readonly<Record<string, string>> = {
  '.css': 'text/css; charset=utf-8',
  '.html': 'text/html; charset=utf-8',
  '.js': 'text/javascript; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.txt': 'text/plain; charset=utf-8',
}

/** Same-origin files and requests only, no inline content, and no framing. */
const PROTECTION = {
  'content-security-policy': [
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'",
    "img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'referrer-policy': 'no-referrer',
  'x-content-type-options': 'nosniff',
}

/** A directory of this name has the hash of what is in it: it never changes. */
const HASHED = /^\/[0-9a-f]{12}\//

interface PageFile {
  readonly type: string
  readonly raw: Buffer
  zipped?: Buffer
}

/** Reads all files below a directory; none are there if it does not exist. */
export async function loadStaticFiles(directory: string): Promise<StaticFileHandler> {
  const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(() => [])
  const files = new Map<string, PageFile>()
  for (const entry of entries.filter((one) => one.isFile())) {
    const path = join(entry.parentPath, entry.name)
    const raw = await readFile(path)
    const type = TYPES[extname(path)] ?? 'application/octet-stream'
    files.set(`/${relative(directory, path).split(sep).join('/')}`, { type, raw })
  }

  return ({ headers, method, url }, response) => {
    const path = url.replace(/[?#].*/s, '')
    const file = files.get(path === '/' ? '/index.html' : path)
    if (!file || (method !== 'GET' && method !== 'HEAD')) return false

    const isZipped = /\bgzip\b/.test(String(headers['accept-encoding']))
    // Compressed on first request, to keep startup fast.
    if (isZipped) file.zipped ??= gzipSync(file.raw, { level: 9 })

    const body = (isZipped && file.zipped) || file.raw
    response.writeHead(200, {
      ...PROTECTION,
      'cache-control': HASHED.test(path) ? 'public, max-age=31536000, immutable' : 'no-cache',
      'content-type': file.type,
      'content-length': body.length,
      vary: 'accept-encoding',
      ...(isZipped && { 'content-encoding': 'gzip' }),
    })
    response.end(method === 'HEAD' ? undefined : body)
    return true
  }
}
