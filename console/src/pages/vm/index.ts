/** The VM list and the page of one VM. */

export * from './first-steps.tsx'
export * from './state.ts'
export * from './vms.tsx'

/** A separate chunk, because the list is a tenant's first page. */
export const loadVmPage = async () => (await import('./page.tsx')).VmPage
