/** VMInstances: Cozystack-compatible VMs that users create with kubectl. */
import type { App } from '../apps-group/index.ts'
import { keepInstances } from './controller.ts'
import { VM_INSTANCE_DEFINITION } from './definition.ts'

export { COMMON, SIZE, SIZE_RULES, type VmInstance } from './definition.ts'
export { guestsOfInstances } from './guest.ts'

/** The kind with all that belongs to it. */
export const INSTANCES: App = {
  definition: VM_INSTANCE_DEFINITION,
  controllers: (world) => [keepInstances(world)],
}
