/**
 * Serves a relayed directory target to the coordinator's own restic, with restic's REST protocol.
 * The files get the layout of a local repository, so a restore needs no relay.
 */
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createServer, type IncomingMessage, type OutgoingHttpHeaders } from 'node:http'
import type { AddressInfo } from 'node:net'
import { buffer } from 'node:stream/consumers'
import { type FileCall, isId, RELAY_CHUNK_BYTES } from '@keelson/shared/restic'

/** A running server. */
export interface RestServer extends AsyncDisposable {
  /** It contains a password, because every local user can connect. */
  readonly url: string
}

interface Reply {
  readonly status: number
  readonly headers?: OutgoingHttpHeaders
  readonly body?: Buffer
}

const ROUTE = /^\/([\w-]+)\/(?:(config)|(data|index|keys|locks|snapshots)\/([\da-f]{64})?)?(?:\?|$)/

/** Listens on loopback. `onFailure` gets the errors of `call`, which restic would only retry. */
export async function startRestServer(
  call: FileCall,
  onFailure: (error: unknown) => void,
): Promise<RestServer> {
  const login = `restic:${randomBytes(32).toString('hex')}`

  // Comparing hashes keeps the time of the comparison from revealing the password.
  const expected = hash('sha256', `Basic ${btoa(login)}`)

  const server = createServer({ requestTimeout: 0 }, async (request, response) => {
    const isAllowed = hash('sha256', request.headers.authorization ?? '') === expected
    const { body, headers, status }: Reply = isAllowed
      ? await handle(call, request).catch((error) => {
          // restic drops requests that it no longer needs.
          if (!request.socket.destroyed) onFailure(error)
          return { status: 500 }
        })
      : { status: 401 }

    response.writeHead(status, { 'content-length': body?.length ?? 0, ...headers }).end(body)
  })

  await once(server.listen(0, '127.0.0.1'), 'listening')
  return {
    url: `http://${login}@127.0.0.1:${(server.address() as AddressInfo).port}`,
    async [Symbol.asyncDispose]() {
      server.close().closeAllConnections()
      await once(server, 'close')
    },
  }
}

async function handle(call: FileCall, request: IncomingMessage): Promise<Reply> {
  const [, repository, config, directory, id] = ROUTE.exec(request.url ?? '') ?? []
  if (!repository) return { status: 404 }

  // This creates the repository, whose directories appear with their first files.
  if (!config && !directory) return { status: 200 }
  if (!config && !id) return list(call, `${repository}/${directory}`)

  const parent = directory === 'data' ? `data/${id!.slice(0, 2)}` : directory
  const path = `${repository}/${config ?? `${parent}/${id}`}`

  switch (request.method) {
    case 'HEAD': {
      const { sizeBytes } = await call({ type: 'Read', path, offsetBytes: 0, lengthBytes: 0 })
      return sizeBytes === undefined
        ? { status: 404 }
        : { status: 200, headers: { 'content-length': sizeBytes } }
    }
    case 'GET':
      return read(call, path, request.headers.range)
    case 'POST':
      return write(call, path, await buffer(request))
    case 'DELETE':
      await call({ type: 'Delete', path })
      return { status: 200 }
    default:
      return { status: 405 }
  }
}

async function list(call: FileCall, path: string): Promise<Reply> {
  const { sizes = [] } = await call({ type: 'ListFiles', path })
  const files = sizes.filter(([name]) => isId(name)).map(([name, size]) => ({ name, size }))
  const headers = { 'content-type': 'application/vnd.x.restic.rest.v2' }
  return { status: 200, headers, body: Buffer.from(JSON.stringify(files)) }
}

async function read(call: FileCall, path: string, range: string | undefined): Promise<Reply> {
  const [, first = '0', last] = /^bytes=(\d+)-(\d+)?$/.exec(range ?? '') ?? []
  const chunks: Uint8Array[] = []
  let end = last === undefined ? Infinity : Number(last) + 1
  for (let offsetBytes = Number(first); offsetBytes < end; offsetBytes += RELAY_CHUNK_BYTES) {
    const lengthBytes = Math.min(RELAY_CHUNK_BYTES, end - offsetBytes)
    const { data, sizeBytes } = await call({ type: 'Read', path, offsetBytes, lengthBytes })
    if (sizeBytes === undefined) return { status: 404 }

    chunks.push(data!)
    end = Math.min(end, sizeBytes)
  }

  return { status: range ? 206 : 200, body: Buffer.concat(chunks) }
}

async function write(call: FileCall, path: string, content: Buffer): Promise<Reply> {
  for (let offsetBytes = 0; ; offsetBytes += RELAY_CHUNK_BYTES) {
    const end = offsetBytes + RELAY_CHUNK_BYTES
    const isLast = end >= content.length
    await call({ type: 'Write', path, offsetBytes, isLast }, content.subarray(offsetBytes, end))
    if (isLast) return { status: 200 }
  }
}
