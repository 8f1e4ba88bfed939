/** The console's data layer: live API queries, paged lists and the user's identity. */

export * from './changes.ts'
export * from './cluster.ts'
export * from './connection.ts'
export * from './events.ts'
export * from './filter.ts'
export * from './identity.ts'
export * from './queries.ts'
export * from './rows.ts'
export * from './session.ts'
