/**
 * HTTP requests for images, with the behaviour of `curl --fail --location`. `fetch` is not used,
 * because it takes neither proxy variables nor CAs for a single request.
 */
import { once } from 'node:events'
import http, { type IncomingMessage } from 'node:http'
import https from 'node:https'
import { getCACertificates } from 'node:tls'
import { KeelsonError } from '../errors/index.ts'

const MAX_REDIRECTS = 50
const REDIRECTS: readonly number[] = [301, 302, 303, 307, 308]
const TRANSIENT_STATUSES: readonly number[] = [408, 425, 429, 500, 502, 503, 504]
/** A wrong host name, port, scheme or certificate. */
const PERMANENT_ERRORS = /^(ENOTFOUND|ECONNREFUSED|EPROTO|HPE_|ERR_PROXY_INVALID|UNABLE_TO_)|CERT/
/** Some mirrors refuse clients that do not name themselves. */
const HEADERS = { 'user-agent': 'keelson-agent', accept: '*/*' } as const
/** Node's default gives up on an address sooner than a distant mirror can answer. */
const CONNECT_ATTEMPT_MS = 3_000

/** A URL for messages, without its query, which may hold a signature. */
export function displayUrl(url: URL | string): string {
  const { origin, pathname } = new URL(url)
  return origin + pathname
}

/**
 * The response with the file. Uses the proxy variables of `env` and the host's trusted CAs. Raises
 * FAILED_PRECONDITION for an error that waiting is unlikely to fix, and UNAVAILABLE otherwise.
 */
export async function openUrl(
  first: URL,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv = process.env,
): Promise<IncomingMessage> {
  let url = first
  for (let redirects = 0; redirects <= MAX_REDIRECTS; redirects++) {
    const response = await get(url, signal, env)
    const { headers, statusCode = 0 } = response
    if (statusCode === 200 || statusCode === 203) return response

    response.destroy()

    if (!REDIRECTS.includes(statusCode) || !headers.location) {
      const code = TRANSIENT_STATUSES.includes(statusCode) ? 'UNAVAILABLE' : 'FAILED_PRECONDITION'
      const status = `${statusCode} ${http.STATUS_CODES[statusCode] ?? ''}`.trim()
      throw new KeelsonError(code, `${displayUrl(url)} answers ${status}`)
    }

    // Node reads header bytes as Latin-1.
    const next = URL.parse(Buffer.from(headers.location, 'latin1').toString(), url.href)
    if (!next || !/^https?:$/.test(next.protocol)) {
      throw permanent(url, 'redirects to an address that is not HTTP or HTTPS')
    }

    url = next
  }

  throw permanent(first, `redirects more than ${MAX_REDIRECTS} times`)
}

async function get(
  url: URL,
  signal: AbortSignal,
  env: NodeJS.ProcessEnv,
): Promise<IncomingMessage> {
  try {
    const isSecure = url.protocol === 'https:'
    const agent = createHttpAgent(url, env)
    const request = (isSecure ? https : http).get(url, { agent, headers: HEADERS, signal })

    // Once there is a response, it reports errors itself.
    request.on('error', () => undefined)

    const [response] = await once(request, 'response')
    return response
  } catch (error) {
    signal.throwIfAborted()
    const {
      code = '',
      message,
      statusCode,
    } = error as NodeJS.ErrnoException & { statusCode?: number }

    // Errors about a proxy quote its URL, which may hold a password.
    const cause = code.startsWith('ERR_PROXY')
      ? `proxy error ${statusCode ?? code}`
      : message || code

    const isDenied = statusCode !== undefined && !TRANSIENT_STATUSES.includes(statusCode)
    if (isDenied || PERMANENT_ERRORS.test(code)) throw permanent(url, `cannot be read: ${cause}`)
    throw new KeelsonError('UNAVAILABLE', `${displayUrl(url)} cannot be read: ${cause}`)
  }
}

/** An agent that uses the proxy variables of `env` and the host's trusted CAs. */
export function createHttpAgent(url: URL, env: NodeJS.ProcessEnv = process.env): http.Agent {
  const options = {
    proxyEnv: proxyVariables(env),
    autoSelectFamilyAttemptTimeout: CONNECT_ATTEMPT_MS,
  }

  return url.protocol === 'https:'
    ? new https.Agent({ ...options, ca: trustedCas() })
    : new http.Agent(options)
}

/** Node ignores `all_proxy` and proxies without a scheme, both of which curl uses. */
function proxyVariables(env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  const read = (name: string): string | undefined => env[name] || env[name.toUpperCase()]

  function proxy(name: string): string | undefined {
    const value = read(name) || read('all_proxy')
    return !value || value.includes('://') ? value : `http://${value}`
  }

  return {
    HTTP_PROXY: proxy('http_proxy'),
    HTTPS_PROXY: proxy('https_proxy'),
    NO_PROXY: read('no_proxy'),
  }
}

/** The CAs of Node.js and of the operating system, in PEM. */
export function trustedCas(): string[] {
  return [...getCACertificates('default'), ...getCACertificates('system')]
}

function permanent(url: URL, problem: string): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', `${displayUrl(url)} ${problem}`)
}
