/**
 * Collects the inventory of a node's CPUs, memory, NUMA topology, firmware and operating system.
 */
export { readClockState } from './clock-sync.ts'
export { collectCpu } from './cpu.ts'
export { hasManagementController, memoryStructures } from './dmi-table.ts'
export { readHugePages } from './huge-pages.ts'
export { collectMemory } from './memory.ts'
export { collectNuma, numaMemory, numaNodeIds } from './numa.ts'
export { collectOs, createModuleIndex, hideSecrets } from './os.ts'
export { collectSystem } from './system.ts'
