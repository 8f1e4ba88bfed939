/** Hardware rules that do not depend on the data's source: disk identity, disk usage and health. */

export { parseCpuList } from './cpu-list.ts'
export * from './disk-identity.ts'
export * from './disk-usage.ts'
export * from './facts.ts'
export * from './growth.ts'
export * from './health.ts'
export * from './modules.ts'
export * from './placeholder.ts'
export * from './section.ts'
