/**
 * `keelson bundle plan`, `apply` and `upgrade`: preview, install or upgrade a bundle (a set of
 * platform Helm charts) on a Kubernetes cluster.
 */
import type { MissingPrerequisite } from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import { defineVerb, mutationFlags, type Session, waitFlags } from '../../verb/index.ts'
import { awaitReady, executeBundlePlan } from './execute-plan.ts'
import { bundleArgument } from './options.ts'
import { bundlePlanFlags, type PlanFlags, prepareBundlePlan } from './prepare.ts'
import { planView } from './views.ts'

/** `bundle plan`. */
export const plan = defineVerb({
  name: 'plan',
  summary: 'preview the changes that a bundle would make to a Kubernetes cluster',
  description:
    'Lists the changes in order, and any missing prerequisites. Nothing is changed. Components ' +
    'installed by other tools are skipped.',
  args: { bundle: bundleArgument },
  flags: bundlePlanFlags,
  examples: [
    'bundle plan paas-full --kubeconfig admin.conf --set root-host=example.org',
    'bundle plan --kubeconfig admin.conf --disable metallb',
  ],
  async run({ args, flags, session }) {
    const prepared = await prepareBundlePlan(session, args.bundle, flags)
    await session.print(planView(prepared.plan))
    tell(session, prepared.plan.lacks)
  },
})

/** `bundle apply`. */
export const apply = defineVerb({
  name: 'apply',
  summary: 'install or reconfigure a bundle',
  description:
    'Settings are stored in the cluster, so later runs need only the changed ones. Nothing is ' +
    'removed. If Flux is missing, Helm installs it together with the CNI plugin. With the setting ' +
    'keelson-registry, the bundle also installs Keelson from that registry.',
  args: { bundle: bundleArgument },
  flags: { ...bundlePlanFlags, ...mutationFlags, ...waitFlags },
  examples: [
    'bundle apply paas-full --kubeconfig admin.conf --set root-host=example.org',
    'bundle apply --kubeconfig admin.conf --set keelson-registry=registry.example/keelson',
    'bundle apply --kubeconfig admin.conf --enable velero --no-wait',
    'bundle apply --kubeconfig admin.conf --values values.yaml --dry-run',
  ],
  run: ({ args, flags, session }) => applyBundle(session, args.bundle, flags),
})

/** `bundle upgrade`. */
export const upgrade = defineVerb({
  name: 'upgrade',
  summary: 'upgrade the installed bundle to the chart versions of this release',
  description: 'Keeps the settings that the bundle was installed with.',
  flags: { ...bundlePlanFlags, ...mutationFlags, ...waitFlags },
  examples: ['bundle upgrade --kubeconfig admin.conf --dry-run'],
  run: ({ flags, session }) => applyBundle(session, undefined, flags),
})

/** Plans and applies the named or the installed bundle. */
export async function applyBundle(
  session: Session,
  name: string | undefined,
  flags: PlanFlags & { readonly dryRun: boolean; readonly wait: boolean },
): Promise<void> {
  const prepared = await prepareBundlePlan(session, name, flags)
  const { lacks } = prepared.plan
  tell(session, lacks)

  const fatal = lacks.filter(({ isFatal }) => isFatal)
  const [first, ...others] = fatal
  if (first && !flags.dryRun) {
    throw new KeelsonError('FAILED_PRECONDITION', first.what, {
      details: others.map(({ what }) => what),
    })
  }

  if (!flags.dryRun) await executeBundlePlan(session, prepared)

  await session.print(planView(prepared.plan))
  if (flags.wait && !flags.dryRun) await awaitReady(session, prepared)
}

function tell({ progress }: Session, lacks: readonly MissingPrerequisite[]): void {
  for (const { what } of lacks) progress.warn(what)
}
