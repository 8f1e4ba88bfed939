/**
 * Names the cookie with the console's session key. The session cookie is HttpOnly, so only a
 * coordinator can delete it. It is therefore encrypted with this key, which the page can destroy.
 */

/** Cookies do not tell ports apart, and each port of a host can lead to another cluster. */
export function sessionKeyCookieName(origin: string): string {
  return `__Host-keelson-key-${/:(\d+)$/.exec(origin)?.[1] ?? 443}`
}

/** The value of a cookie in the header Cookie or in `document.cookie`; empty if it is absent. */
export function readCookie(cookies: string | undefined, name: string): string {
  const found = cookies?.split(/;\s*/).find((cookie) => cookie.startsWith(`${name}=`))
  return found?.slice(name.length + 1) ?? ''
}
