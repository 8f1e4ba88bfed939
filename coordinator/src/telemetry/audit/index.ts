/** Storage, retention and flood control of the audit log. `api/audit` decides what is recorded. */
export * from './current-call.ts'
export * from './flood-control.ts'
export * from './log.ts'
export * from './partitions.ts'
