/** What pages with a long list have in common: filter, order, choice, actions on many. */

export * from './detail.tsx'
export * from './history.tsx'
export * from './kind.ts'
export * from './links.tsx'
export * from './listed.tsx'
export * from './resource-page.tsx'
