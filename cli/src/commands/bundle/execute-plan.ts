/**
 * Installs or updates a bundle's Helm charts on Kubernetes as planned, and waits until they are
 * ready.
 */
import {
  deriveComponentStatuses,
  KEELSON_COMPONENT,
  type SelectedComponent,
} from '@keelson/shared/bundles'
import { KeelsonError } from '@keelson/shared/errors'
import { sleep } from '@keelson/shared/runtime'
import type { Kubectl } from '../../kubectl/index.ts'
import { toYaml } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'
import { FLUX_KINDS } from './cluster.ts'
import { missingFromPlatform } from './platform.ts'
import type { PreparedBundlePlan } from './prepare.ts'

/** Who has the fields that bundles set. */
const OWNER = 'keelson-bundle'
const PATIENCE_MS = 3_600_000
const LOOK_MS = 2_000

/** Installs and updates components, leaving unchanged ones alone. */
export async function executeBundlePlan(
  { progress }: Session,
  { kubectl, plan }: PreparedBundlePlan,
): Promise<void> {
  await kubectl.apply(plan.foundation, OWNER)
  for (const chosen of plan.first) {
    progress.show(`installing ${chosen.component.name} with Helm`)
    await install(kubectl, chosen)
  }
  if (plan.first.length > 0) {
    progress.show('waiting for Flux to start')
    const definitions = FLUX_KINDS.map((kind) => `crd/${kind}`)
    await kubectl.run('wait', '--for=create', '--timeout=10m', ...definitions)
    // kubectl fails when it waits for a condition of a CRD that has none yet.
    await kubectl.run('wait', '--for=jsonpath={.status.conditions[0].type}', ...definitions)
    await kubectl.run('wait', '--for=condition=Established', '--timeout=1m', ...definitions)
  }
  await kubectl.apply(plan.releases, OWNER)
  progress.clear()
}

async function install(
  kubectl: Kubectl,
  { component, place, values }: SelectedComponent,
): Promise<void> {
  const { chart, namespace, release, version } = component
  const { insecure, url } = place
  const from = url.startsWith('oci:') ? [`${url}/${chart}`] : [chart, '--repo', url]
  const file = 'values.yaml'
  await kubectl.runOther(
    'helm',
    [
      'upgrade',
      '--install',
      release,
      ...from,
      '--version',
      version,
      '--namespace',
      namespace,
      '--values',
      file,
      ...(insecure ? ['--plain-http'] : []),
    ],
    { [file]: await toYaml(values) },
  )
}

/**
 * Waits until all components are ready, and reports each problem once while Flux retries. Throws
 * DEADLINE_EXCEEDED with the remaining problems.
 */
export async function awaitReady(session: Session, kubectl: Kubectl): Promise<void> {
  const { givenTimeoutMs, progress, terminal } = session
  const until = terminal.clock.now() + (givenTimeoutMs ?? PATIENCE_MS)
  for (;;) {
    const all = deriveComponentStatuses(await kubectl.list(FLUX_KINDS))
    const open = all.filter(({ state }) => state !== 'ready' && state !== 'suspended')
    if (open.length === 0) {
      const keelson = all.find(({ component }) => component === KEELSON_COMPONENT)
      if (keelson?.state === 'ready') await awaitPlatform(session, kubectl, until)
      return progress.clear()
    }
    const troubles = open
      .filter(({ state }) => state === 'failed')
      .map(({ component, message }) => `${component}: ${message}`)
    for (const trouble of troubles) progress.warn(trouble)
    const next = open.find(({ state }) => state === 'starting')?.component
    progress.show(`${all.length - open.length} of ${all.length} ready${next ? `; ${next}` : ''}`)
    if (terminal.clock.now() >= until)
      throw new KeelsonError('DEADLINE_EXCEEDED', `${open.length} components are not ready yet`, {
        details: troubles,
      })
    await sleep(terminal.clock, LOOK_MS, terminal.signal)
  }
}

/** Waits for the objects that the Kubernetes layer creates after Flux has installed it. */
async function awaitPlatform(
  { progress, terminal }: Session,
  kubectl: Kubectl,
  until: number,
): Promise<void> {
  for (;;) {
    const missing = await missingFromPlatform(kubectl)
    if (!missing) return
    progress.show(`waiting for ${missing}`)
    if (terminal.clock.now() >= until)
      throw new KeelsonError('DEADLINE_EXCEEDED', `timed out waiting for ${missing}`, {
        details: ['see kubectl -n keelson-csi logs deployment/keelson-kubernetes'],
      })
    await sleep(terminal.clock, LOOK_MS, terminal.signal)
  }
}
