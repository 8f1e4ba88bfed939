/** Reads what etcd's gRPC API omits: its certificate's dates and, before 3.6, its quota. */
import { get as getPlain } from 'node:http'
import { get } from 'node:https'
import { TLSSocket } from 'node:tls'
import { validityOf } from '@keelson/shared/pki'
import type { TlsContent } from './credentials.ts'

/** Each is undefined if it could not be read. */
export interface EndpointFacts {
  readonly quotaBytes: number | undefined
  readonly validity: ReturnType<typeof validityOf> | undefined
}

/** Requests a member's metrics over a new connection. Never rejects. */
export async function readEndpointFacts(
  endpoint: string,
  tls: TlsContent | undefined,
  timeoutMs: number,
): Promise<EndpointFacts> {
  const { promise, resolve } = Promise.withResolvers<string>()
  const path = `//${endpoint}/metrics`
  const signal = AbortSignal.timeout(timeoutMs)
  const request = tls
    ? get(`https:${path}`, { ...tls, signal, agent: false })
    : getPlain(`http:${path}`, { signal, agent: false })

  let validity: EndpointFacts['validity']
  request.on('error', () => resolve(''))
  request.on('response', (response) => {
    const { socket } = response
    const certificate = socket instanceof TLSSocket ? socket.getPeerX509Certificate() : undefined
    validity = certificate && validityOf(certificate)

    let text = ''
    response.setEncoding('utf8')
    response.on('data', (part) => {
      text += part
    })
    response.on('end', () => resolve(text))
    response.on('error', () => resolve(''))
  })

  const quota = /^etcd_server_quota_backend_bytes (\S+)$/m.exec(await promise)?.[1]
  return { quotaBytes: Number(quota) || undefined, validity }
}
