/** SecurityGroups: ingress and egress rules for the pods of apps. */
import type { App } from '../apps-group/index.ts'
import { DEFINITION } from './definition.ts'
import { keepSecurityGroups } from './keep.ts'
import { keepMembers } from './members.ts'

/** The kind, with all that belongs to it. */
export const SECURITY_GROUPS: App = {
  definition: DEFINITION,
  controllers: (world) => [keepSecurityGroups(world), keepMembers(world)],
}
