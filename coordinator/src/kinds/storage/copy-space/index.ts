/** Keeps copies and snapshots from taking the space that a pool's volumes need. */
export { decideWithCopySpace } from './reserve.ts'
