/** The API client for browsers. It has no Node.js code, and bundles only the methods in use. */
export * from '../gen/web.ts'
export * from '../session-key/index.ts'
export * from './client.ts'
export type { Method } from './shape.ts'
