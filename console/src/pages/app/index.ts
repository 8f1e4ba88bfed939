/** The list and detail panel of managed apps. */
export { APPS } from './apps.tsx'
