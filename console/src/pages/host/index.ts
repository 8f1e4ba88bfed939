/** What a page shows of one host: each part asks for what it needs. */
export * from './board.tsx'
export * from './cables.tsx'
export * from './front.tsx'
export * from './happened.tsx'
export * from './hardware.ts'
export * from './load.tsx'
export * from './power.tsx'
export * from './reboot.tsx'
