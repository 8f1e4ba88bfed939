/** The task log, as a page and as the table in the dock. */
export * from './page.tsx'
export * from './table.tsx'
