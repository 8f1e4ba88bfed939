/** Former location of these exports. */
export { createDraft, type Draft } from '../../state/index.ts'
export type { Decision } from './command.ts'
