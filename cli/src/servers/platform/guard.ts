/** Keeps other commands from uninstalling what a node's Kubernetes depends on. */
import type { Node } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { PLATFORM_ROLE_LABEL } from '@keelson/shared/model'

/** Raises FAILED_PRECONDITION if the node runs Kubernetes, or with `role`, has that role in it. */
export function refuseKubernetesNode(node: Node | undefined, role?: 'control-plane'): void {
  const { labels = {}, name } = node?.meta ?? {}
  const actual = labels[PLATFORM_ROLE_LABEL]
  if (actual === undefined || (role && actual !== role)) return

  throw new KeelsonError('FAILED_PRECONDITION', `${name} is a ${actual} node of Kubernetes`, {
    reason: 'in-use',
    details: [`first run: keelson platform remove --node ${name}`],
  })
}
