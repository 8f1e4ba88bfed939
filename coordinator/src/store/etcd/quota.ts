/** Reads an etcd member's database quota from its metrics, the only source before etcd 3.6. */
import { get as getPlain } from 'node:http'
import { get } from 'node:https'
import type { TlsContent } from './credentials.ts'

/** A member's database size quota in bytes, from its metrics; undefined if they cannot be read. */
export async function readQuota(
  endpoint: string,
  tls: TlsContent | undefined,
  timeoutMs: number,
): Promise<number | undefined> {
  const { promise, resolve } = Promise.withResolvers<string>()
  const path = `//${endpoint}/metrics`
  const signal = AbortSignal.timeout(timeoutMs)
  const request = tls
    ? get(`https:${path}`, { ...tls, signal, agent: false })
    : getPlain(`http:${path}`, { signal, agent: false })
  request.on('error', () => resolve(''))
  request.on('response', (response) => {
    let text = ''
    response.setEncoding('utf8')
    response.on('data', (part) => {
      text += part
    })
    response.on('end', () => resolve(text))
    response.on('error', () => resolve(''))
  })
  const quota = /^etcd_server_quota_backend_bytes (\S+)$/m.exec(await promise)?.[1]
  return Number(quota) || undefined
}
