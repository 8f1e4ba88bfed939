/** Runs slow placement queries on a worker thread. */
export { type Ask, askHere } from './questions.ts'
export { type Aside, createAside } from './thread.ts'
