/** Applies the bundle `platform` through a control plane node. */
import { type SelectedComponent, selectComponents } from '@keelson/shared/bundles'
import { PLATFORM_API_SERVICE } from '@keelson/shared/model'
import { type Kubectl, kubectlThrough } from '../../kubectl/index.ts'
import {
  API_SERVICE,
  addressPoolObjects,
  applyObjects,
  type PlatformPlan,
  type PlatformServer,
  runKubernetesTool,
  shareEgressWithFlux,
} from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'
import { applyBundle, type BundleOptionValues, resolveBundle } from '../bundle/index.ts'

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
  if (!dryRun) await shareEgressWithFlux(session, server, plan)

  await applyBundle(session, 'platform', {
    ...bundleOptionsOf(plan, enable),
    kubeconfig: kubectlOn(server),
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

/** The components that the plan would apply. `member` has the choices of earlier runs. */
export async function platformComponents(
  session: Session,
  plan: PlatformPlan,
  member: PlatformServer | undefined,
): Promise<readonly SelectedComponent[]> {
  const kubectl = member && kubectlOn(member)
  const { bundle, options } = await resolveBundle(
    session,
    'platform',
    bundleOptionsOf(plan),
    kubectl,
  )

  return selectComponents(bundle, options)
}

function bundleOptionsOf(plan: PlatformPlan, enable: readonly string[] = []): BundleOptionValues {
  return {
    enable: plan.addresses ? ['metallb', ...enable] : enable,
    // Otherwise it comes with the components that depend on it.
    disable: plan.podNetwork === 'cilium' ? [] : ['cilium'],
    mirror: plan.sources.mirror,
    set: [],
    values: undefined,
  }
}

function kubectlOn(server: PlatformServer): Kubectl {
  return kubectlThrough((...call) => runKubernetesTool(server, ...call))
}
