/** Consoles and screens of the machines on this host, for people who are elsewhere. */
export * from './consoles.ts'
export * from './png.ts'
export * from './screens.ts'
