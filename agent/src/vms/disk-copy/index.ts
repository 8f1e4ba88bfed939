/** Live storage migration: mirrors a running VM's disk to another volume, and switches to it. */
export { isDiskCopyStep, performDiskCopy, readCopyPercent } from './perform.ts'
export { diskCopyStatusOf, planDiskCopy } from './plan.ts'
