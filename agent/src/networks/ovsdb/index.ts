/**
 * An OVSDB client (RFC 7047) with a monitored copy of the database and atomic transactions. It runs
 * no external tools.
 */
export * from './connection.ts'
export * from './database.ts'
export * from './operations.ts'
export * from './ownership-tags.ts'
export * from './values.ts'
