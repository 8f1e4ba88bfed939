/**
 * HTTP requests to the Kubernetes API server. The official library reads the kubeconfig
 * (certificates, renewed tokens, exec plugins, proxies). Its generated client is not used, because
 * it stops watching after an error.
 */
import { readFile } from 'node:fs/promises'
import { type IncomingMessage, request as requestPlain } from 'node:http'
import { type RequestOptions, request as requestTls } from 'node:https'
import { dirname } from 'node:path'
import { createInterface } from 'node:readline'
import { text as textOf } from 'node:stream/consumers'
import { type Code, KeelsonError } from '@keelson/shared/errors'
import { decodeText } from '@keelson/shared/text'

/** A request to the API server. */
export interface KubeRequest {
  readonly method?: 'DELETE' | 'GET' | 'PATCH' | 'POST' | 'PUT'
  readonly path: string
  readonly query?: Readonly<Record<string, string>>
  readonly body?: unknown
  /** Media type of the body; JSON by default. */
  readonly type?: string
  readonly signal?: AbortSignal
  /** Called with each warning from the server. */
  readonly onWarning?: (text: string) => void
}

/** A connection to the API server. Errors have gRPC codes; transient ones are UNAVAILABLE. */
export interface Connection {
  /** Where it is, for messages. */
  readonly server: string
  /** The answer as JSON. */
  ask(asked: KubeRequest): Promise<unknown>
  /** Lines of JSON for as long as the server sends some. */
  lines(asked: KubeRequest): AsyncGenerator<unknown, void, undefined>
}

/** Longest time for an answer that is no stream. */
const ANSWER_MS = 30_000
/** A watch without news has a bookmark every minute. */
const SILENCE_MS = 180_000

/**
 * Uses a kubeconfig, or the pod's service account. Raises INVALID_ARGUMENT for an unreadable file.
 */
export async function connectToApiServer(kubeconfig: string | 'in-cluster'): Promise<Connection> {
  // Loading it costs 80 MiB and a second, which a process that only serves volumes can save.
  const { KubeConfig } = await import('@kubernetes/client-node')
  const config = new KubeConfig()
  try {
    if (kubeconfig === 'in-cluster') {
      config.loadFromCluster()
    } else {
      config.loadFromString(decodeText(await readFile(kubeconfig), kubeconfig))
      config.makePathsAbsolute(dirname(kubeconfig))
    }
  } catch (cause) {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot use kubeconfig ${kubeconfig}`, { cause })
  }

  const server = config.getCurrentCluster()?.server
  if (!server) {
    throw new KeelsonError('INVALID_ARGUMENT', `kubeconfig ${kubeconfig} has no current cluster`)
  }

  async function send({ body, method = 'GET', path, query = {}, type, signal }: KubeRequest) {
    const url = new URL(`${server!.replace(/\/$/, '')}${path}`)
    for (const [name, value] of Object.entries(query)) url.searchParams.set(name, value)
    const options: RequestOptions = {}
    await config.applyToHTTPSOptions(options)

    // All requests share one HTTP agent, which would otherwise repeat the handshake for each.
    Object.assign(options.agent ?? {}, { keepAlive: true })

    const text = body === undefined ? undefined : JSON.stringify(body)
    const headers = {
      ...(options.headers as Record<string, string>),
      // KubeVirt's subresources answer 406 without the wildcard.
      accept: 'application/json, */*',
      ...(text !== undefined && {
        'content-length': Buffer.byteLength(text),
        'content-type': type ?? 'application/json',
      }),
    }

    const request = url.protocol === 'http:' ? requestPlain : requestTls
    return new Promise<IncomingMessage>((resolve, reject) => {
      const call = request(url, { ...options, headers, method, ...(signal && { signal }) }, resolve)
      call.on('error', reject)
      call.end(text)
    })
  }

  async function answer(asked: KubeRequest): Promise<IncomingMessage> {
    const response = await send(asked).catch((cause) => {
      if (asked.signal?.aborted) throw asked.signal.reason
      throw new KeelsonError('UNAVAILABLE', `the API server ${server} does not answer`, { cause })
    })
    if (response.statusCode! < 300) return response
    throw apiServerError(response.statusCode!, await textOf(response))
  }

  return {
    server,
    async ask(asked) {
      const patience = AbortSignal.timeout(ANSWER_MS)
      const signal = asked.signal ? AbortSignal.any([asked.signal, patience]) : patience
      const response = await answer({ ...asked, signal })
      for (const header of response.headersDistinct.warning ?? []) {
        asked.onWarning?.(parseWarningHeader(header))
      }

      const text = await textOf(response)
      return text === '' ? undefined : JSON.parse(text)
    },
    async *lines(asked) {
      const response = await answer(asked)
      response.setTimeout(SILENCE_MS, () => response.destroy(new Error('nothing was heard')))

      try {
        for await (const line of createInterface({ input: response })) {
          if (line !== '') yield JSON.parse(line)
        }
      } finally {
        response.destroy()
      }
    },
  }
}

/** The text in `299 - "it does \\"nothing\\""`; headers come as if they were Latin-1. */
export function parseWarningHeader(header: string): string {
  const [, quoted = header] = /^\d{3} \S+ "(.*)"$/s.exec(header) ?? []
  return Buffer.from(quoted.replace(/\\(.)/gs, '$1'), 'latin1').toString()
}

const CODES: Readonly<Record<number, Code>> = {
  400: 'INVALID_ARGUMENT',
  401: 'UNAUTHENTICATED',
  403: 'PERMISSION_DENIED',
  404: 'NOT_FOUND',
  409: 'ABORTED',
  410: 'OUT_OF_RANGE',
  422: 'INVALID_ARGUMENT',
}

/** What the server said, as an error. */
export function apiServerError(status: number, text: string): KeelsonError {
  const { message, reason } = statusOf(text)
  const code = reason === 'AlreadyExists' ? 'ALREADY_EXISTS' : (CODES[status] ?? 'UNAVAILABLE')
  return new KeelsonError(code, message || `the API server answered ${status}`)
}

function statusOf(text: string): { readonly message?: string; readonly reason?: string } {
  try {
    return JSON.parse(text) ?? {}
  } catch {
    return { message: text.slice(0, 500) }
  }
}
