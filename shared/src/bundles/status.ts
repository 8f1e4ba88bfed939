/** Derives the status of a bundle's components, with the root cause of each failure. */
import { BUNDLE_LABEL, type KubeObject } from './flux.ts'
import { kubeObjectKey, releaseChartVersion } from './plan.ts'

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
}

const readyOf = ({ status }: KubeObject): Condition | undefined =>
  (status?.conditions as readonly Condition[] | undefined)?.find(({ type }) => type === 'Ready')

/** All components of bundles; those with trouble of their own first, then those that wait. */
export function deriveComponentStatuses(
  objects: readonly KubeObject[],
): readonly ComponentStatus[] {
  const all = new Map(objects.map((object) => [kubeObjectKey(object), object]))
  const releases = objects.filter(
    ({ kind, metadata }) => kind === 'HelmRelease' && metadata.labels?.[BUNDLE_LABEL],
  )
  const unready = new Set(
    releases.filter((release) => !isCurrent(release)).map((release) => kubeObjectKey(release)),
  )
  const statuses = releases.map((release): ComponentStatus => {
    const { name, namespace = '' } = release.metadata
    const common = { component: name, namespace, version: releaseChartVersion(release) }
    if (release.spec.suspend === true) return { ...common, state: 'suspended', message: '' }
    if (isCurrent(release)) return { ...common, state: 'ready', message: '' }
    const others = ((release.spec.dependsOn ?? []) as readonly KubeObject['metadata'][])
      .filter((metadata) => unready.has(kubeObjectKey({ kind: 'HelmRelease', metadata })))
      .map((metadata) => metadata.name)
    if (others.length > 0)
      return { ...common, state: 'waiting', message: `for ${others.join(', ')}` }
    const ready = readyOf(release)
    if (ready?.status !== 'False')
      return {
        ...common,
        state: 'starting',
        message: ready?.message ?? 'Flux has not reconciled it yet',
      }
    return { ...common, state: 'failed', message: causeOf(release, all) }
  })
  const order = ['failed', 'starting', 'waiting', 'suspended', 'ready']
  return statuses.toSorted((a, b) => order.indexOf(a.state) - order.indexOf(b.state))
}

/** Whether Flux has carried out what is asked for now. */
function isCurrent(release: KubeObject): boolean {
  const { generation } = release.metadata as { readonly generation?: number }
  const isSeen = (release.status?.observedGeneration ?? generation) === generation
  return isSeen && readyOf(release)?.status === 'True'
}

/** A release that lacks its chart does not say why; chart and source do. */
function causeOf(release: KubeObject, all: ReadonlyMap<string, KubeObject>): string {
  const { chart } = release.spec
  const [namespace = '', name = ''] = String(release.status?.helmChart ?? '').split('/')
  const parts = [
    all.get(
      kubeObjectKey({ kind: chart?.spec?.sourceRef?.kind, metadata: chart?.spec?.sourceRef ?? {} }),
    ),
    all.get(kubeObjectKey({ kind: 'HelmChart', metadata: { name, namespace } })),
    release,
  ]
  const trouble = parts.find((part) => part && readyOf(part)?.status === 'False')
  return trouble ? (readyOf(trouble)?.message ?? '').split('\n')[0]!.trim() : ''
}
