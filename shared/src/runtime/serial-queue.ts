/** Runs asynchronous tasks one after the other. */

/** Returns the function that queues a task. A failure reaches only the caller of that task. */
export function createSerialQueue(): <T>(task: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve()

  return (task) => {
    const result = last.then(task)
    last = result.catch(() => undefined)
    return result
  }
}
