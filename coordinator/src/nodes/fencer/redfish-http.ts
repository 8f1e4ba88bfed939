/** Sends requests to a Redfish service: TLS, login, redirects, retries and error messages. */
import type { IncomingHttpHeaders, IncomingMessage, OutgoingHttpHeaders } from 'node:http'
import { request } from 'node:https'
import { getCACertificates } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, sleep } from '@keelson/shared/runtime'
import { type Bmc, readTextFile } from './config.ts'

/** A BMC, for the duration of one command. */
export interface RedfishService {
  readonly bmc: Bmc
  readonly clock: Clock
  readonly signal: AbortSignal
}

/** A POST, which must be safe to repeat. */
export interface RedfishAction {
  readonly parameters: object
  readonly etag?: string
}

/** A response with any status. */
export interface RedfishResponse {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  /** Undefined unless the body is JSON. */
  readonly body: unknown
}

const MAX_RESPONSE_LENGTH = 2 ** 20
const MAX_MESSAGE_LENGTH = 300
/** iLO sends only an ID, which older versions spell in capitals. */
const MESSAGE_FIELDS: readonly string[] = ['Message', 'MessageId', 'MessageID']
const REDIRECTS: readonly number[] = [301, 302, 307, 308]
const SEE_OTHER = 303
const MAX_REDIRECTS = 5
/** BMCs are often busy for a moment, above all during a power change. */
const BUSY: readonly number[] = [429, 500, 502, 503, 504]
const MAX_ATTEMPTS = 4
const MAX_RETRY_SECONDS = 5

/** Sends a GET, or a POST for an action. The password never leaves the BMC's own origin. */
export async function callRedfish(
  service: RedfishService,
  reference: string,
  action?: RedfishAction,
): Promise<RedfishResponse> {
  let url = resolveOnBmc(reference, new URL(`https://${service.bmc.url.host}`))
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await sendWithRetries(service, url, action)
    const { headers, status } = response
    if (status === 401 && !action) throw bmcError('the BMC rejected the user name or password')

    const isMoved = REDIRECTS.includes(status) || (status === SEE_OTHER && !action)
    if (!isMoved || headers.location === undefined) return response

    url = resolveOnBmc(headers.location, url)
  }

  throw bmcError(`the BMC redirects ${url.pathname} more than ${MAX_REDIRECTS} times`)
}

function resolveOnBmc(reference: string, base: URL): URL {
  const url = URL.parse(reference, base.href)
  if (url?.origin === base.origin) return url
  throw bmcError(
    `the BMC refers to ${printable(reference)}, which is outside ${base.origin}; check "address"`,
  )
}

async function sendWithRetries(
  service: RedfishService,
  url: URL,
  action: RedfishAction | undefined,
): Promise<RedfishResponse> {
  for (let attempt = 1; ; attempt++) {
    const isLast = attempt === MAX_ATTEMPTS
    const response = await send(service, url, action).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ECONNRESET' && !isLast) return undefined
      throw error instanceof KeelsonError ? error : connectionError(error)
    })
    if (response && (isLast || !BUSY.includes(response.status))) return response

    const seconds = Math.max(Number(response?.headers['retry-after']) || 0, attempt)
    await sleep(service.clock, Math.min(seconds, MAX_RETRY_SECONDS) * 1_000, service.signal)
  }
}

async function send(
  { bmc: { caFile, password, username, verifyTls }, signal }: RedfishService,
  url: URL,
  action: RedfishAction | undefined,
): Promise<RedfishResponse> {
  const headers: OutgoingHttpHeaders = {
    Accept: 'application/json',
    'Accept-Encoding': 'identity',
    'OData-Version': '4.0',
    'User-Agent': 'keelson-fencer',
  }
  if (action) headers['Content-Type'] = 'application/json'
  if (action?.etag) headers['If-Match'] = action.etag

  const options = {
    method: action ? 'POST' : 'GET',
    agent: false,
    auth: `${username}:${password}`,
    ca: verifyTls ? await trustedCas(caFile) : [],
    headers,
    rejectUnauthorized: verifyTls,
    signal,
  }

  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const sent = request(url, options, resolve).on('error', reject)
    sent.end(action && JSON.stringify(action.parameters))
  })

  const body = await readJson(response)
  return { status: response.statusCode ?? 0, headers: response.headers, body }
}

async function trustedCas(caFile: string | undefined): Promise<string[]> {
  return caFile === undefined ? getCACertificates('system') : [await readTextFile(caFile)]
}

async function readJson(response: IncomingMessage): Promise<unknown> {
  let text = ''
  for await (const chunk of response.setEncoding('utf8')) {
    text += chunk
    if (text.length > MAX_RESPONSE_LENGTH) throw bmcError("the BMC's response exceeds 1 MiB")
  }

  try {
    // Trimming also removes a byte order mark.
    return JSON.parse(text.trim())
  } catch {
    return undefined
  }
}

function connectionError({ message }: Error): KeelsonError {
  // After a semicolon, Node suggests its own command-line flags.
  const cause = message.split(';')[0]!
  const hint = cause.includes('certificate') ? '; check "caFile"' : ''
  return bmcError(`cannot connect to the BMC: ${cause}${hint}`)
}

/** A nested property of a response body, whatever its shape. */
export function fieldOf(body: unknown, ...path: readonly string[]): unknown {
  return path.reduce((value, key) => (value as Record<string, unknown> | undefined)?.[key], body)
}

/** Appends the messages of a Redfish error or task to the problem. */
export function bmcError(problem: string, body?: unknown): KeelsonError {
  const entries = fieldOf(body, 'error', '@Message.ExtendedInfo') ?? fieldOf(body, 'Messages')
  const messages = [entries].flat().flatMap((entry) => firstText(entry, MESSAGE_FIELDS) ?? [])
  const text = messages.join(' ') || firstText(fieldOf(body, 'error'), ['message', 'code'])
  return new KeelsonError('UNAVAILABLE', text ? `${problem}: ${printable(text)}` : problem)
}

function firstText(body: unknown, fields: readonly string[]): string | undefined {
  return fields.map((field) => fieldOf(body, field)).find((value) => typeof value === 'string')
}

/** A BMC's text reaches logs and terminals. */
function printable(text: string): string {
  return text.slice(0, MAX_MESSAGE_LENGTH).replace(/\p{C}+/gu, ' ')
}
