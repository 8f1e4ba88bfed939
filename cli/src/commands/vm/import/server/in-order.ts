/** Bounded concurrency for the steps of a copy. */

/** Runs up to `limit` tasks at once, and yields their results in order. None outlives the loop. */
export async function* inOrder<T, R>(
  items: Iterable<T>,
  limit: number,
  task: (item: T) => Promise<R>,
): AsyncGenerator<readonly [T, R]> {
  const running: Promise<readonly [T, R]>[] = []
  try {
    for (const item of items) {
      const done = task(item).then((result) => [item, result] as const)
      // A failure is raised in its turn.
      done.catch(() => undefined)
      if (running.push(done) === limit) yield running.shift()!
    }

    while (running.length > 0) yield running.shift()!
  } finally {
    await Promise.allSettled(running)
  }
}
