/**
 * The HttpOnly session cookie that carries a browser's user token. If the page has a session key,
 * the token's secret is encrypted with it, so the cookie is worthless once the key is gone.
 */
import { createHash } from 'node:crypto'
import { readCookie, sessionKeyCookieName } from '../session-key/index.ts'

/** Reads a header of the request. */
type Header = (name: 'cookie' | 'origin') => string | undefined

/** Marks an encrypted secret. No token contains it. */
const ENCRYPTED = '~'

/** Coordinators of one cluster on one host share it: cookies do not tell ports apart. */
function nameFor(clusterId: string): string {
  return `__Host-keelson-${clusterId.slice(0, 8)}`
}

/** The page appends a value of its own to the key, after a dot. */
function sessionKeyOf(header: Header): string {
  return readCookie(header('cookie'), sessionKeyCookieName(header('origin') ?? '')).split('.')[0]!
}

/** Encrypts or decrypts. `prefix` has the token's ID, so no two secrets share a key stream. */
function applyKey(key: string, prefix: string, secret: Buffer): Buffer {
  const stream = createHash('shake256', { outputLength: secret.length }).update(`${key}.${prefix}`)
  return Buffer.from(stream.digest().map((byte, index) => byte ^ secret[index]!))
}

function setCookie(clusterId: string, value: string, seconds: number): string {
  return `${nameFor(clusterId)}=${value}; Path=/; Max-Age=${seconds}; HttpOnly; Secure; SameSite=Strict`
}

/** The value of Set-Cookie that keeps a token for so many seconds. */
export function sessionCookie(
  header: Header,
  clusterId: string,
  token: string,
  seconds: number,
): string {
  const key = sessionKeyOf(header)
  if (key === '') return setCookie(clusterId, token, seconds)

  const prefix = token.slice(0, token.lastIndexOf('.') + 1)
  const secret = applyKey(key, prefix, Buffer.from(token.slice(prefix.length)))
  return setCookie(clusterId, `${prefix}${ENCRYPTED}${secret.toString('base64url')}`, seconds)
}

/** The value of Set-Cookie that deletes the session cookie. */
export function expiredSessionCookie(clusterId: string): string {
  return setCookie(clusterId, '', 0)
}

/** The token in the request's cookies; undefined if there is none of this cluster, or no key. */
export function readCookieToken(header: Header, clusterId: string): string | undefined {
  const [prefix = '', secret] = readCookie(header('cookie'), nameFor(clusterId)).split(ENCRYPTED)
  if (secret === undefined) return prefix || undefined

  const key = sessionKeyOf(header)
  if (key === '') return undefined
  return `${prefix}${applyKey(key, prefix, Buffer.from(secret, 'base64url'))}`
}
