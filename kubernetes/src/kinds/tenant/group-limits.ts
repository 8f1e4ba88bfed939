/** Follows in which directions the security groups of each namespace restrict pods. */
import type { KubeObject } from '../../api-server/index.ts'
import { SDN_GROUP, SECURITY_GROUPS, watchGroupOwner } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'

/** What a rule is about: who reaches a pod, or whom it reaches. */
export type Direction = 'egress' | 'ingress'

interface Group extends KubeObject {
  readonly status?: { readonly limits?: readonly Direction[] }
}

/** A view of the cache of groups. */
export interface GroupLimits {
  in(namespace: string): Promise<readonly Direction[]>
  onChange(listen: (namespace: string) => void): void
}

/** Begins to watch the groups. */
export function watchGroupLimits(world: ControllerContext): GroupLimits {
  const groups = world.objects<Group>(SECURITY_GROUPS)
  const serving = watchGroupOwner(world, SDN_GROUP)

  return {
    async in(namespace) {
      // The layer labels no pods for another server's groups, and may never get to list them.
      if (await serving.other()) return []

      await groups.listed
      const own = [...groups.all().values()].filter((one) => one.metadata.namespace === namespace)
      return [...new Set(own.flatMap(({ status }) => status?.limits ?? []))].sort()
    },
    onChange: (listen) => groups.onChange((key) => listen(key.split('/')[0]!)),
  }
}
