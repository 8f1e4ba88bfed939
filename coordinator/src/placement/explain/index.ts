/** Placement reports: why each candidate was chosen or rejected, with its scores. */
export * from './judge.ts'
export * from './machine-report.ts'
export * from './report.ts'
export * from './volume-report.ts'
export * from './why-not.ts'
