/** Shared components of resource list pages: filtering, sorting, selection and bulk actions. */

export * from './detail.tsx'
export * from './history.tsx'
export * from './internal-toggle.tsx'
export * from './kind.ts'
export * from './links.tsx'
export * from './list-page.tsx'
export * from './resource-page.tsx'
