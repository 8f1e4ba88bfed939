/**
 * Sends HTTP requests to the identity provider. Unlike the global `fetch`, it accepts a custom CA
 * and limits the response.
 */
import { type IncomingMessage, request as requestHttp } from 'node:http'
import { request as requestHttps } from 'node:https'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { CustomFetch, CustomFetchOptions } from 'openid-client'
import { isSecureUrl } from '../../kinds/index.ts'

const MAX_RESPONSE_BYTES = 1024 * 1024

function send(url: URL, options: CustomFetchOptions, caPem: string): Promise<IncomingMessage> {
  const { body, method, signal } = options
  const request = url.protocol === 'https:' ? requestHttps : requestHttp

  // A code works once, so a request that meets a stale connection could not be repeated.
  const headers = { ...options.headers, connection: 'close' }
  return new Promise((resolve, reject) => {
    request(url, { method, headers, signal, ca: caPem || undefined }, resolve)
      .on('error', reject)
      .end(body?.toString())
  })
}

async function read(response: IncomingMessage): Promise<Response> {
  const chunks: Buffer[] = []
  let sizeBytes = 0
  for await (const chunk of response) {
    sizeBytes += chunk.length
    if (sizeBytes > MAX_RESPONSE_BYTES) throw new Error('the response is larger than 1 MiB')

    chunks.push(chunk)
  }

  const { statusCode: status = 500 } = response
  if (status >= 500) throw new Error(`HTTP status ${status}`)

  const headers = new Headers()
  for (const [name, value] of Object.entries(response.headers)) headers.set(name, String(value))
  return new Response(Buffer.concat(chunks), { status, headers })
}

/** Returns a URL that the provider named. Raises FAILED_PRECONDITION unless it is secure. */
export function secureUrl(text: string): URL {
  const url = URL.parse(text)
  if (url && isSecureUrl(url)) return url
  throw new KeelsonError(
    'FAILED_PRECONDITION',
    'the identity provider names an endpoint without HTTPS',
  )
}

/** Trusts `caPem`, or the public CAs if it is empty. Never follows redirects. */
export function providerFetch(caPem: string): CustomFetch {
  return async (target, options) => {
    const url = secureUrl(target)
    try {
      return await read(await send(url, options, caPem))
    } catch (error) {
      const cause = options.signal?.aborted ? 'the request timed out' : errorChain(error)
      // UNAVAILABLE would send clients to another coordinator.
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `the identity provider at ${url.origin} is unavailable: ${cause}`,
        { reason: 'provider-unavailable' },
      )
    }
  }
}
