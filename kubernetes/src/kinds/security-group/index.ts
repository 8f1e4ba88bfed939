/** SecurityGroups: ingress and egress rules for the pods of apps. */
import type { GroupKindModule } from '../apps-group/index.ts'
import { createSecurityGroupController } from './controller.ts'
import { DEFINITION } from './definition.ts'
import { createGroupMemberController } from './members.ts'

/** The kind, with all that belongs to it. */
export const SECURITY_GROUP_MODULE: GroupKindModule = {
  definition: DEFINITION,
  controllers: (world) => [
    createSecurityGroupController(world),
    createGroupMemberController(world),
  ],
}
