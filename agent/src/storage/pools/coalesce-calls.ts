/**
 * Coalesces concurrent reads by key, for reads with a fixed cost. No caller gets a result that
 * predates its request: callers that arrive during a call share the next one.
 */

/**
 * Wraps an expensive read so that concurrent callers with the same key share one call.
 *
 * A caller never joins a call that is already running, because that call may have read the state
 * before the caller changed it. All callers that arrive meanwhile share the next call instead.
 */
export function coalesceCalls<T>(call: (key: string) => Promise<T>): (key: string) => Promise<T> {
  // Each key has at most one running call, and one queued call that starts after it.
  const running = new Map<string, Promise<T>>()
  const queued = new Map<string, Promise<T>>()

  const start = (key: string) => {
    queued.delete(key)
    const result = call(key)
    running.set(key, result)

    const clearRunning = () => {
      if (running.get(key) === result) running.delete(key)
    }

    result.then(clearRunning, clearRunning)
    return result
  }

  return (key) => {
    const alreadyQueued = queued.get(key)
    if (alreadyQueued !== undefined) return alreadyQueued

    // Start once the running call has succeeded or failed. Without a running call, the start is
    // still deferred by a microtask, so that callers in the same tick share the new call.
    const previousCall = running.get(key) ?? Promise.resolve()
    const startQueued = () => start(key)
    const queuedCall = previousCall.then(startQueued, startQueued)
    queued.set(key, queuedCall)
    return queuedCall
  }
}
