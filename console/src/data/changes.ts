/** Follows the coordinator's change stream across failovers and sleep. */
import { ApiCallError, CODE, follow, watchChanges } from '@keelson/shared/web'
import { connection } from './connection.ts'
import { invalidateQueries } from './queries.ts'
import { abandonSession, documentDiscarded } from './session.ts'

const RETRY_MS = { first: 500, longest: 5_000 }
/** The coordinator says something every 20 s. */
const SILENT_MS = 45_000

/** Goes on for as long as the session. */
export async function followChanges(): Promise<void> {
  let retryMs = RETRY_MS.first

  while (!documentDiscarded.aborted) {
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
      if (error instanceof ApiCallError && error.code === CODE.signedOut) abandonSession()
      else connection.isLost()
    }

    clearTimeout(silence)
    retryMs = Math.min(retryMs, RETRY_MS.longest)
    await pause(retryMs)
    retryMs *= 2
  }
}

/** Waits, unless something happens that makes it worth trying. */
function pause(ms: number): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>()
  const over = new AbortController()
  const timer = setTimeout(resolve, ms)
  for (const name of ['focus', 'online']) {
    addEventListener(name, () => resolve(), { signal: over.signal })
  }

  return promise.then(() => {
    clearTimeout(timer)
    over.abort()
  })
}
