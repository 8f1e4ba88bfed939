/** The HttpOnly session cookie that carries a browser's user token. */

/** Coordinators of one cluster on one host share it: cookies do not tell ports apart. */
function nameFor(clusterId: string): string {
  return `__Host-keelson-${clusterId.slice(0, 8)}`
}

/** The value of Set-Cookie that keeps a token, for so many seconds; 0 takes it back. */
export function sessionCookie(clusterId: string, token: string, seconds: number): string {
  return `${nameFor(clusterId)}=${token}; Path=/; Max-Age=${seconds}; HttpOnly; Secure; SameSite=Strict`
}

/** The token in the header Cookie; undefined if there is none of this cluster. */
export function readCookieToken(
  cookies: string | undefined,
  clusterId: string,
): string | undefined {
  const start = `${nameFor(clusterId)}=`
  const found = cookies?.split(/;\s*/).find((cookie) => cookie.startsWith(start))
  return found?.slice(start.length) || undefined
}
