/**
 * Installs or updates a bundle's Helm charts on Kubernetes as planned, and waits until they are
 * ready.
 */
import {
  type ComponentStatus,
  chartArguments,
  deriveComponentStatuses,
  findPodProblem,
  KEELSON_COMPONENT,
  type SelectedComponent,
} from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import { plural } from '@keelson/shared/model'
import { attempts } from '@keelson/shared/runtime'
import { type Kubectl, servesKinds } from '../../kubectl/index.ts'
import { toYaml } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'
import { FLUX_KINDS, readPods } from './cluster.ts'
import { missingFromPlatform } from './platform.ts'
import type { PreparedBundlePlan } from './prepare.ts'

/** Who has the fields that bundles set. */
const OWNER = 'keelson-bundle'
const PATIENCE_MS = 3_600_000
const FLUX_START_MS = 600_000
const LOOK_MS = 2_000
/** Each look at the components runs kubectl once for every namespace with an unready one. */
const COMPONENTS_LOOK_MS = 5_000

/** Installs and updates components, leaving unchanged ones alone. */
export async function executeBundlePlan(
  session: Session,
  { kubectl, plan }: PreparedBundlePlan,
): Promise<void> {
  const { progress } = session
  await kubectl.apply(plan.foundation, OWNER)

  for (const chosen of plan.first) {
    progress.show(`installing ${chosen.component.name} with Helm`)
    await install(kubectl, chosen)
  }

  if (plan.first.length > 0) await awaitFlux(session, kubectl, plan.first)

  await kubectl.apply(plan.releases, OWNER)
  progress.clear()
}

async function install(kubectl: Kubectl, chosen: SelectedComponent): Promise<void> {
  const { namespace, release } = chosen.component
  const file = 'values.yaml'
  const isHelm3 = (await kubectl.runOther('helm', ['version', '--short'])).startsWith('v3.')
  await kubectl.runOther(
    'helm',
    [
      'upgrade',
      '--install',
      release,
      ...chartArguments(chosen),
      '--namespace',
      namespace,
      '--values',
      file,
      // Helm 4 defaults to server-side apply, which rejects the null that Flux's chart renders.
      ...(isHelm3 ? [] : ['--server-side=false']),
    ],
    { [file]: await toYaml(chosen.values) },
  )
}

/** Waits for Flux's CRDs, and reports the pods that keep its operator from creating them. */
async function awaitFlux(
  { givenTimeoutMs, progress, terminal }: Session,
  kubectl: Kubectl,
  first: readonly SelectedComponent[],
): Promise<void> {
  const components = first.map(({ component }) => component)
  let hint: string | undefined
  for await (const _ of attempts(terminal, givenTimeoutMs ?? FLUX_START_MS, COMPONENTS_LOOK_MS)) {
    if (await servesKinds(kubectl, FLUX_KINDS)) return

    const problem = findPodProblem(await readPods(kubectl, components))
    if (problem?.isFailure) progress.warn(problem.message)

    hint = problem?.message
    progress.show('waiting for Flux to start')
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', 'timed out waiting for Flux to start', {
    details: [
      hint ?? 'see kubectl get fluxinstances --all-namespaces',
      'repeat the command to continue',
    ],
  })
}

/** The status of the selected components. A disabled one may stay broken. */
async function readProgress({ kubectl, plan }: PreparedBundlePlan): Promise<ComponentStatus[]> {
  const flux = await kubectl.list(FLUX_KINDS)
  const active = deriveComponentStatuses(flux).filter(
    ({ state }) => state === 'failed' || state === 'starting',
  )

  const spares = plan.steps.filter(({ action }) => action === 'spare')
  return deriveComponentStatuses([...flux, ...(await readPods(kubectl, active))]).filter(
    ({ component, namespace }) =>
      !spares.some((spare) => spare.component === component && spare.namespace === namespace),
  )
}

/**
 * Waits until all components are ready, and reports each problem once while Flux retries. Throws
 * DEADLINE_EXCEEDED with the remaining problems.
 */
export async function awaitReady(session: Session, prepared: PreparedBundlePlan): Promise<void> {
  const { givenTimeoutMs, progress, terminal } = session
  const timeoutMs = givenTimeoutMs ?? PATIENCE_MS
  const until = terminal.clock.now() + timeoutMs
  let open: ComponentStatus[] = []
  for await (const _ of attempts(terminal, timeoutMs, COMPONENTS_LOOK_MS)) {
    const all = await readProgress(prepared)
    open = all.filter(({ state }) => state !== 'ready' && state !== 'suspended')

    if (open.length === 0) {
      const keelson = all.find(({ component }) => component === KEELSON_COMPONENT)
      if (keelson?.state === 'ready') await awaitPlatform(session, prepared.kubectl, until)
      return progress.clear()
    }

    for (const { component, message, state } of open) {
      if (state === 'failed') progress.warn(`${component}: ${message}`)
    }

    const next = open.find(({ state }) => state === 'starting')?.component
    progress.show(`${all.length - open.length} of ${all.length} ready${next ? `; ${next}` : ''}`)
  }

  const subject = plural(open.length, 'component is', 'components are')
  throw new KeelsonError('DEADLINE_EXCEEDED', `${subject} not ready yet`, {
    details: open
      .filter(({ state }) => state !== 'waiting')
      .map(({ component, message }) => `${component}: ${message}`),
  })
}

/** Waits for the objects that the Kubernetes layer creates after Flux has installed it. */
async function awaitPlatform(
  { progress, terminal }: Session,
  kubectl: Kubectl,
  until: number,
): Promise<void> {
  let missing: string | undefined
  for await (const _ of attempts(terminal, until - terminal.clock.now(), LOOK_MS)) {
    missing = await missingFromPlatform(kubectl)
    if (!missing) return

    progress.show(`waiting for ${missing}`)
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', `timed out waiting for ${missing}`, {
    details: ['see kubectl -n keelson-csi logs deployment/keelson-kubernetes'],
  })
}
