/** Applies the bundle `platform` through a control plane node. */
import { PLATFORM_API_SERVICE } from '@keelson/shared/model'
import { kubectlThrough } from '../../kubectl/index.ts'
import {
  API_SERVICE,
  addressPoolObjects,
  applyObjects,
  type PlatformPlan,
  type PlatformServer,
  runKubernetesTool,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { applyBundle } from '../bundle/index.ts'

interface BundleChanges {
  readonly enable?: readonly string[]
  /** A file with Helm values by component. */
  readonly values?: string | undefined
  readonly dryRun?: boolean
}

/** Keeps the components and values of earlier runs, and waits until all are ready. */
export async function applyPlatformBundle(
  session: Session,
  server: PlatformServer,
  plan: PlatformPlan,
  { dryRun = false, enable = [], values }: BundleChanges = {},
): Promise<void> {
  const kubectl = kubectlThrough((...call) => runKubernetesTool(server, ...call))

  await applyBundle(session, 'platform', {
    kubeconfig: kubectl,
    enable: plan.addresses ? ['metallb', ...enable] : enable,
    // Otherwise it comes with the components that depend on it.
    disable: plan.podNetwork === 'cilium' ? [] : ['cilium'],
    mirror: plan.sources.mirror,
    set: [],
    values,
    takeOver: [],
    replace: false,
    dryRun,
    wait: true,
  })

  if (!plan.addresses || dryRun) return

  await applyObjects(session, server, 'cozy-metallb', addressPoolObjects(plan))

  // A single API server would only use up an address.
  if (plan.controlPlane.length > 1) {
    await applyObjects(session, server, PLATFORM_API_SERVICE.namespace, [API_SERVICE])
  }
}
