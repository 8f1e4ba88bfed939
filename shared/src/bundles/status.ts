/** Derives the status of a bundle's components, with the root cause of each failure. */
import { BUNDLE_LABEL, type KubeObject } from './flux.ts'
import { kubeObjectKey, releaseChartVersion } from './plan.ts'
import { findPodProblem } from './pod-problems.ts'

/** A component on a cluster. */
export interface ComponentStatus {
  readonly component: string
  readonly namespace: string
  readonly version: string
  /** "waiting" for others, "starting" by itself. */
  readonly state: 'failed' | 'ready' | 'starting' | 'suspended' | 'waiting'
  /** What it waits for, or why it fails; may be empty. */
  readonly message: string
}

interface Condition {
  readonly type: string
  readonly status: string
  readonly reason?: string
  readonly message?: string
  readonly observedGeneration?: number
}

type Objects = ReadonlyMap<string, KubeObject>
type Outcome = Pick<ComponentStatus, 'message' | 'state'>

const ORDER = ['failed', 'starting', 'waiting', 'suspended', 'ready']
/** Most charts put the name of their release in this label. */
const RELEASE_LABEL = 'app.kubernetes.io/instance'
/** Reasons with which Flux sets Ready to False during normal progress. */
const WAITS = ['DependencyNotReady', 'HealthCheckCanceled', 'NoSourceArtifact', 'SourceNotReady']
const MESSAGE_CHARACTERS = 1_000

/**
 * The components of bundles, failed ones first. `objects` are Flux's releases, charts and sources,
 * and any pods of the components' namespaces.
 */
export function deriveComponentStatuses(
  objects: readonly KubeObject[],
): readonly ComponentStatus[] {
  const all = new Map(objects.map((object) => [kubeObjectKey(object), object]))
  const releases = objects.filter(
    ({ kind, metadata }) => kind === 'HelmRelease' && metadata.labels?.[BUNDLE_LABEL],
  )

  const pods = objects.filter(({ kind }) => kind === 'Pod')
  const statuses = releases.map((release): ComponentStatus => {
    const { name, namespace = '' } = release.metadata
    const outcome = outcomeOf(release, all, podsOf(release, releases, pods))
    return { component: name, namespace, version: releaseChartVersion(release), ...outcome }
  })

  return statuses.toSorted((a, b) => ORDER.indexOf(a.state) - ORDER.indexOf(b.state))
}

function outcomeOf(release: KubeObject, all: Objects, pods: readonly KubeObject[]): Outcome {
  if (release.spec.suspend === true) return { state: 'suspended', message: '' }

  const problem = findPodProblem(pods)
  if (isReady(release)) {
    return { state: problem?.isFailure ? 'failed' : 'ready', message: problem?.message ?? '' }
  }

  const awaited = unreadyDependencies(release, all)
  if (awaited.length > 0) return { state: 'waiting', message: `for ${awaited.join(', ')}` }

  const failure = failureOf(release, all)
  if (failure !== undefined || problem?.isFailure) {
    return { state: 'failed', message: [problem?.message, failure].filter(Boolean).join('; ') }
  }

  const progress = problem ?? conditionOf(release, 'Ready')
  return { state: 'starting', message: progress?.message ?? 'Flux has not reconciled it yet' }
}

/** A release's own pods and, until it is ready, those of its namespace that no other one claims. */
function podsOf(
  release: KubeObject,
  releases: readonly KubeObject[],
  pods: readonly KubeObject[],
): readonly KubeObject[] {
  const isNear = ({ metadata }: KubeObject) => metadata.namespace === release.metadata.namespace
  const owners = new Map(releases.filter(isNear).map((one) => [one.spec.releaseName, one]))
  return pods.filter(isNear).filter(({ metadata }) => {
    const owner = owners.get(metadata.labels?.[RELEASE_LABEL])
    return owner ? owner === release : !isReady(release)
  })
}

function unreadyDependencies({ spec }: KubeObject, all: Objects): readonly string[] {
  const dependencies: readonly KubeObject['metadata'][] = spec.dependsOn ?? []
  return dependencies.flatMap((metadata) => {
    const other = all.get(kubeObjectKey({ kind: 'HelmRelease', metadata }))
    if (!other) return `${metadata.name} (not installed)`
    return isReady(other) ? [] : metadata.name
  })
}

/** A condition, unless it describes an earlier spec. */
function conditionOf(object: KubeObject | undefined, type: string): Condition | undefined {
  const generation = object?.metadata.generation
  const conditions: readonly Condition[] = object?.status?.conditions ?? []
  return conditions.find(
    (one) => one.type === type && (one.observedGeneration ?? generation) === generation,
  )
}

function isReady(release: KubeObject): boolean {
  const { generation } = release.metadata
  const isSeen = (release.status?.observedGeneration ?? generation) === generation
  return isSeen && conditionOf(release, 'Ready')?.status === 'True'
}

/** The most basic error. A release does not say why it lacks its chart; chart and source do. */
function failureOf(release: KubeObject, all: Objects): string | undefined {
  const source = release.spec.chart?.spec?.sourceRef ?? {}
  const [namespace = '', name = ''] = String(release.status?.helmChart ?? '').split('/')
  const keys = [
    kubeObjectKey({ kind: source.kind, metadata: source }),
    kubeObjectKey({ kind: 'HelmChart', metadata: { name, namespace } }),
  ]

  const failure = [
    // Ready loses Helm's error during a retry and after a rollback.
    conditionOf(release, 'Released'),
    ...keys.map((key) => conditionOf(all.get(key), 'Ready')),
    conditionOf(release, 'Ready'),
  ].find((one) => one?.status === 'False' && !WAITS.includes(one.reason ?? ''))

  // Helm names an invalid value only after the first line.
  return failure && (failure.message ?? '').replace(/\s+/g, ' ').trim().slice(0, MESSAGE_CHARACTERS)
}
