/** Nodes with real kernels for scenarios; the README beside this file shows how to use them. */
export { DEFAULT_DISKS, type DiskSpec, GiB } from './disks.ts'
export type { ShellOptions, ShellResult } from './guest-shell.ts'
export type { LabHost } from './host.ts'
export { FULL_MATRIX, type Lab, type LabOptions, OUTSIDE, startLab } from './lab.ts'
export * from './r660.ts'
