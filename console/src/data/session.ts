/**
 * Ties each document to one session. When the browser's session changes in any way, every tab
 * discards its document, so no query, selection, dialog or stream needs code to forget it.
 *
 * The key cookie is "KEY.ID" during a session, and "KEY" while one begins or ends. The coordinator
 * needs the key to read the session cookie. The ID is random, and tells sessions apart.
 */
import { callApi, readCookie, serverNow, sessionKeyCookieName, signOut } from '@keelson/shared/web'

const KEY_COOKIE = sessionKeyCookieName(location.origin)
/** How long the key alone lasts: for the requests that begin and end a session. */
const SIGN_IN_SECONDS = 300
const SIGN_OUT_SECONDS = 3
/** Browsers have no common event for a changed cookie. */
const CHECK_MS = 250
const RECONNECT_MS = 1_000
/** The only stored value that belongs to the browser rather than to its user. */
const THEME = 'keelson.theme'

function readKeyCookie(): { readonly key: string; readonly id: string } {
  const [key = '', id = ''] = readCookie(document.cookie, KEY_COOKIE).split('.')
  return { key, id }
}

function writeKeyCookie(value: string, seconds: number): void {
  // biome-ignore lint/suspicious/noDocumentCookie: the key must be gone before the next statement
  document.cookie = `${KEY_COOKIE}=${value}; Path=/; Max-Age=${seconds}; Secure; SameSite=Strict`
}

function randomHex(): string {
  const bytes = crypto.getRandomValues(new Uint8Array(32))
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
}

const ownId = readKeyCookie().id
const discarded = new AbortController()

/** Whether this document was loaded during a session. It never gets another one. */
export const hasSession: boolean = ownId !== ''

/** Aborts when the document must stop showing and asking anything. */
export const documentDiscarded: AbortSignal = discarded.signal

/** Whether the browser has a session now, which need not be that of this document. */
export function isBrowserSignedIn(): boolean {
  return readKeyCookie().id !== ''
}

function clearLocalStorage(): void {
  for (const name of Object.keys(localStorage)) {
    if (name !== THEME) localStorage.removeItem(name)
  }
}

/** Empties the document at once, and loads a new one at `hash` as soon as that is possible. */
async function discardDocument(hash: string, last?: () => Promise<void>): Promise<void> {
  if (discarded.signal.aborted) return

  discarded.abort()
  stop()
  sessionStorage.clear()
  history.replaceState(null, '', `/${hash}`)
  await last?.()

  // Without a coordinator, the browser would show its own error page, and not try again.
  while (!(await isServed())) await new Promise((resolve) => setTimeout(resolve, RECONNECT_MS))

  location.reload()
}

async function isServed(): Promise<boolean> {
  const response = await fetch('/', { cache: 'no-store' }).catch(() => undefined)
  return response?.ok ?? false
}

/** The current page without the resource and filter in its address. */
function pageOnly(): string {
  return /^#\/[a-z-]*/.exec(location.hash)?.[0] ?? ''
}

/** Discards the document once its session has expired, or another tab has ended or begun one. */
export function followSession(): void {
  // The last session may have expired while no tab was open.
  if (!hasSession) clearLocalStorage()

  function check(): void {
    const { id } = readKeyCookie()
    if (id === ownId || discarded.signal.aborted) return

    if (id === '') clearLocalStorage()

    void discardDocument(hasSession ? pageOnly() : location.hash)
  }

  setInterval(check, CHECK_MS)

  // Timers are slow in a hidden tab, and stand still in the back/forward cache.
  for (const name of ['visibilitychange', 'pageshow', 'focus']) addEventListener(name, check)
}

/**
 * Runs a sign-in request, which returns when its session expires, and opens the console at `hash`.
 * A request that fails leaves a current session as it is.
 */
export async function beginSession(signIn: () => Promise<number>, hash: string): Promise<void> {
  const current = readKeyCookie()
  const key = current.id === '' ? randomHex() : current.key
  if (current.id === '') writeKeyCookie(key, SIGN_IN_SECONDS)

  const expiresAt = await signIn()
  clearLocalStorage()
  writeKeyCookie(`${key}.${randomHex()}`, Math.ceil((expiresAt - serverNow()) / 1_000))
  await discardDocument(hash)
}

/** Ends the session, because the coordinator no longer accepts it. */
export function abandonSession(): void {
  // Another tab may have begun the next session already.
  if (readKeyCookie().id === ownId) {
    writeKeyCookie('', 0)
    clearLocalStorage()
  }

  void discardDocument(pageOnly())
}

/** Signs out. The key expires by itself, even if no coordinator answers or the tab is closed. */
export function endSession(): Promise<void> {
  const { id, key } = readKeyCookie()
  if (id !== ownId) return discardDocument('')

  writeKeyCookie(key, SIGN_OUT_SECONDS)
  clearLocalStorage()

  return discardDocument('', async () => {
    // If this fails, the token stays listed until it expires, but nobody has its secret.
    const timeout = AbortSignal.timeout(SIGN_OUT_SECONDS * 1_000)
    await callApi(signOut, {}, timeout).catch(() => undefined)
    if (readCookie(document.cookie, KEY_COOKIE) === key) writeKeyCookie('', 0)
  })
}
