/**
 * Hardware profiles: a node's expected hardware, and its deviations. Comparison is pure; only
 * validating user input loads a schema validator.
 */
export {
  checkProfileFile,
  checkProfileSpec,
  type ProfileFile,
  profileDocument,
} from './check.ts'
export { type Deviation, hasRole } from './compare.ts'
export {
  findProfileDeviations,
  matchingProfiles,
  profileMismatchReasons,
  type ResolvedProfile,
  resolveProfile,
} from './resolve.ts'
export { FILE_SCHEMA } from './schema.ts'
