/** A minimal HTTP/1.1 client for tests. */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http'
import { type RequestOptions, request } from 'node:https'
import { text } from 'node:stream/consumers'

/** An answer with its whole body. */
export interface TestResponse {
  readonly status: number | undefined
  readonly headers: IncomingHttpHeaders
  readonly text: string
}

/** What a request has besides its path. */
export interface TestRequest extends RequestOptions {
  /** A message, or the body as it is. */
  readonly body?: object | string | Buffer
}

/** Begins a POST of JSON; resolves with the head of the answer. */
export function send(address: string, path: string, question: TestRequest = {}) {
  const { body, headers, ...options } = question
  const { promise, resolve, reject } = Promise.withResolvers<IncomingMessage>()
  const sent = request(`https://${address}${path}`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...(headers as IncomingHttpHeaders) },
    ...options,
  })

  sent.on('response', resolve).on('error', reject)
  sent.end(
    body === undefined || typeof body === 'string' || Buffer.isBuffer(body)
      ? body
      : JSON.stringify(body),
  )

  return { answer: promise, request: sent }
}

/** Sends a request and reads the whole answer. */
export async function fetchTestResponse(
  address: string,
  path: string,
  question?: TestRequest,
): Promise<TestResponse> {
  const answer = await send(address, path, question).answer
  return { status: answer.statusCode, headers: answer.headers, text: await text(answer) }
}
