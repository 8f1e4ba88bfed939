/** Placement reports: why each candidate was chosen or rejected, with its scores. */
export * from './evaluate.ts'
export * from './vm-report.ts'
export * from './volume-report.ts'
export * from './why-not.ts'
