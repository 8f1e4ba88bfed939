/** Follows the coordinator's change stream across failovers, sleep and expired sessions. */
import { ApiCallError, CODE, follow, watchChanges } from '@keelson/shared/web'
import { connection } from './connection.ts'
import { invalidateQueries } from './queries.ts'

/** Each attempt of a signed-out page is a denial in the audit log. */
const RETRY_MS = { first: 500, longest: 5_000, longestSignedOut: 3_600_000 }
/** The coordinator says something every 20 s. */
const SILENT_MS = 45_000
/** Dispatched after a sign-in. */
export const SIGNED_IN = 'keelson-signed-in'

/** Goes on for as long as the page is open. */
export async function followChanges(): Promise<never> {
  let retryMs = RETRY_MS.first
  addEventListener(SIGNED_IN, () => {
    retryMs = RETRY_MS.first
  })

  for (;;) {
    let isSignedOut = false
    const over = new AbortController()
    let silence: ReturnType<typeof setTimeout> | undefined

    const onSign = () => {
      clearTimeout(silence)
      silence = setTimeout(() => over.abort(), SILENT_MS)
    }

    onSign()

    try {
      for await (const { kinds } of follow(watchChanges, {}, over.signal, onSign)) {
        connection.isWell()
        retryMs = RETRY_MS.first

        // Changes before the first response are unknown.
        invalidateQueries(kinds.length > 0 ? kinds : undefined)
      }
    } catch (error) {
      isSignedOut = error instanceof ApiCallError && error.code === CODE.signedOut
      if (isSignedOut) connection.isSignedOut()
      else connection.isLost()
    }

    clearTimeout(silence)
    retryMs = Math.min(retryMs, isSignedOut ? RETRY_MS.longestSignedOut : RETRY_MS.longest)
    await pause(retryMs)
    retryMs *= 2
  }
}

/** Waits, unless something happens that makes it worth trying. */
function pause(ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const over = new AbortController()
  const timer = setTimeout(resolve, ms)
  for (const name of ['focus', 'online', SIGNED_IN]) {
    addEventListener(name, () => resolve(), { signal: over.signal })
  }

  return promise.then(() => {
    clearTimeout(timer)
    over.abort()
  })
}
