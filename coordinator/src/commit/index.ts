/** The one writer: decide, apply, make durable, tell. */
export * from './admission.ts'
export * from './feed.ts'
export * from './loading.ts'
export * from './pipeline.ts'
export * from './scratch.ts'
