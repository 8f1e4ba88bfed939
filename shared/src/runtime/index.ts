/** Clocks, random numbers, backoff, polling, reconcile loops and task queues. No I/O. */
export * from './attempts.ts'
export * from './backoff.ts'
export * from './clock.ts'
export * from './keyed-queue.ts'
export * from './reconcile-loop.ts'
export * from './rng.ts'
export * from './serial-queue.ts'
