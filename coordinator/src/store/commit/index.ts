/**
 * Executes every change to the cluster state, as its only writer: computes a command's writes,
 * applies them in memory, commits them and notifies watchers.
 */
export * from './admission.ts'
export * from './feed.ts'
export * from './loading.ts'
export * from './pipeline.ts'
export * from './scratch.ts'
