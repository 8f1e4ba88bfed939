/**
 * Coalesces concurrent reads by key, for reads with a fixed cost. No caller gets a result that
 * predates its request: callers that arrive during a call share the next one.
 */

/**
 * Coalesces calls by key, without ever returning the result of a call that started before the
 * request: callers that arrive during a call share the next one. For reads whose cost does not
 * depend on the query.
 */
export function coalesceCalls<T>(call: (key: string) => Promise<T>): (key: string) => Promise<T> {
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
    let queuedCall = queued.get(key)
    if (queuedCall === undefined) {
      const startQueued = () => start(key)
      // Even the first call is deferred, so that callers in the same tick share it.
      queuedCall = (running.get(key) ?? Promise.resolve()).then(startQueued, startQueued)
      queued.set(key, queuedCall)
    }

    return queuedCall
  }
}
