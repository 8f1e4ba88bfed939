/** Runs every decision: routes a command to its kind, and applies the checks that all share. */
export { decide } from './decide.ts'
export { type FormerName, formerNames } from './former-names.ts'
export { type AppliedRequest, enforcePreconditions } from './request-conditions.ts'
export { expiredRecords, requireKeyAllowance } from './retention.ts'
