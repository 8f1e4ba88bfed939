/** Serves the app and bundle requests that the coordinator forwards. */
export * from './answer.ts'
export { createAppRequestHandlers } from './answers.ts'
