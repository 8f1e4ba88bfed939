/** Capacity planning: how many more VMs fit, the limiting resource, and a proven upper bound. */
export * from './binding.ts'
export * from './bound.ts'
export * from './capacity.ts'
