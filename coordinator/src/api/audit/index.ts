/** Audits and rate-limits every call on its way to its handler, and serves the audit log. */
export * from './anonymous-limit.ts'
export * from './client-address.ts'
export * from './intercept.ts'
export * from './list.ts'
export * from './rate-limit.ts'
export * from './recorder.ts'
export * from './scheduler.ts'
