/**
 * Talks to the database servers of Open vSwitch (RFC 7047): a copy that the server keeps up to
 * date, and changes that happen as a whole or not at all. No tool is started.
 */
export * from './connection.ts'
export * from './database.ts'
export * from './marks.ts'
export * from './operations.ts'
export * from './values.ts'
