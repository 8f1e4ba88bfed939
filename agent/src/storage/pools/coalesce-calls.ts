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
  const next = new Map<string, Promise<T>>()

  const start = (key: string) => {
    next.delete(key)
    const result = call(key)
    running.set(key, result)

    const end = () => {
      if (running.get(key) === result) running.delete(key)
    }

    result.then(end, end)
    return result
  }

  return (key) => {
    let shared = next.get(key)
    if (shared === undefined) {
      const begin = () => start(key)
      // Also those who come in one go share the first call.
      shared = (running.get(key) ?? Promise.resolve()).then(begin, begin)
      next.set(key, shared)
    }

    return shared
  }
}
