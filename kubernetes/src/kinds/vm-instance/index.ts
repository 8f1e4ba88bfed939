/** VMInstances: Cozystack-compatible VMs that users create with kubectl. */
import type { GroupKindModule } from '../apps-group/index.ts'
import { createVmInstanceController } from './controller.ts'
import { VM_INSTANCE_DEFINITION } from './definition.ts'

export { COMMON_VM_FIELDS, SIZE_RULES, VM_SIZE_FIELDS, type VmInstance } from './definition.ts'
export { createInstanceGuestResolver } from './guest.ts'

/** The kind with all that belongs to it. */
export const VM_INSTANCE_MODULE: GroupKindModule = {
  definition: VM_INSTANCE_DEFINITION,
  controllers: (world) => [createVmInstanceController(world)],
}
