/**
 * Makes calls by key such that callers share one result, and nobody gets one whose call began
 * before he asked: whoever comes while a call is under way waits for the next, together with all
 * others who do. For reads that cost the same whatever they are asked.
 */
export function shareCalls<T>(call: (key: string) => Promise<T>): (key: string) => Promise<T> {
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
