/** Maintains the node's NAT link and its rules, as part of the bridge that has the link. */
export { withHostNat } from './driver.ts'
