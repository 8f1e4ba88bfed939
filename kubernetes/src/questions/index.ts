/** Serves the app and bundle requests that the coordinator forwards. */
export * from './answer.ts'
export { answersOf } from './answers.ts'
