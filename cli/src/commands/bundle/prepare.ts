/** The flags and planning step shared by `bundle plan`, `apply` and `upgrade`. */
import {
  type Bundle,
  type BundleOptions,
  type BundlePlan,
  mergeBundleOptions,
  planBundle,
  readSettings,
} from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import { createKubectl, type Kubectl } from '../../kubectl/index.ts'
import { required, type Session, text, texts, toggle } from '../../verb/index.ts'
import { readCluster } from './cluster.ts'
import {
  type BundleOptionValues,
  bundleOptionFlags,
  bundleOptionsFromFlags,
  readBundle,
  storedBundleSettings,
} from './options.ts'

/** The flag of every verb that needs a cluster. */
export const kubernetesClusterFlags = {
  kubeconfig: required(text('file', 'kubeconfig of the target cluster', { complete: 'file' })),
} as const

/** Flags of the verbs that plan. */
export const bundlePlanFlags = {
  ...kubernetesClusterFlags,
  ...bundleOptionFlags,
  takeOver: texts(
    'component',
    'install these components even if another tool has already installed them',
  ),
  replace: toggle('allow switching from another bundle; its remaining components keep running'),
} as const

/** The flags, as a verb gets them. */
export interface PlanFlags extends BundleOptionValues {
  /** A file, or another way to the cluster. */
  readonly kubeconfig: string | Kubectl
  readonly takeOver: readonly string[]
  readonly replace: boolean
}

/** All that is known before anything changes. */
export interface PreparedBundlePlan {
  readonly plan: BundlePlan
  readonly kubectl: Kubectl
}

/**
 * Plans the named or the installed bundle. Keeps earlier settings, and reports unknown ones. Throws
 * NOT_FOUND if no bundle is named or installed.
 */
export async function prepareBundlePlan(
  session: Session,
  name: string | undefined,
  flags: PlanFlags,
): Promise<PreparedBundlePlan> {
  const { kubeconfig } = flags
  const kubectl =
    typeof kubeconfig === 'string' ? createKubectl(kubeconfig, session.terminal) : kubeconfig

  const { bundle, options } = await resolveBundle(session, name, flags, kubectl)
  const plan = planBundle(bundle, options, await readCluster(kubectl), flags)
  return { plan, kubectl }
}

/** The bundle, with the flags' options over those that an existing cluster has stored. */
export async function resolveBundle(
  session: Session,
  name: string | undefined,
  flags: BundleOptionValues,
  kubectl: Kubectl | undefined,
): Promise<{ readonly bundle: Bundle; readonly options: BundleOptions }> {
  const kept = kubectl && (await storedBundleSettings(kubectl))
  const wanted = name ?? kept?.data['bundle-name']
  if (!wanted) {
    throw new KeelsonError('NOT_FOUND', 'no bundle is installed on the cluster', {
      details: ['specify a bundle; see keelson bundle list'],
    })
  }

  const bundle = await readBundle(session, wanted)
  const before = readSettings(kept?.data ?? {}, bundle, kept?.isCozystack ?? false)
  const now = await bundleOptionsFromFlags(session, bundle, flags)
  const ignored = [...before.ignored, ...now.ignored]
  if (ignored.length > 0) {
    session.progress.warn(`ignoring unsupported settings: ${ignored.join(', ')}`)
  }

  return { bundle, options: mergeBundleOptions(before, now) }
}
