/**
 * The CLI's coordinator client: calls, streams that survive a restart, and waiting for resources.
 */

export { follow, followWatch, listPages } from '@keelson/shared/client'
export * from './client.ts'
export { listEvery } from './list.ts'
export { withRequestId } from './request-id.ts'
export * from './wait.ts'
export { withWarnings } from './warnings.ts'
