/** The tenant tree, and the detail panel with quota and daily usage. */
export * from './tenants.tsx'
