/** The single writer: decides a command, applies it, commits it and publishes the result. */
export * from './admission.ts'
export * from './feed.ts'
export * from './loading.ts'
export * from './pipeline.ts'
export * from './scratch.ts'
