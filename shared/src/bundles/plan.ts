/** Plans the changes that a bundle makes to a Kubernetes cluster. Pure. */

import { isMap } from '../model/index.ts'
import type { Bundle, Component } from './bundle.ts'
import {
  BUNDLE_LABEL,
  BUNDLE_NAMESPACE,
  type KubeObject,
  prerequisiteObjects,
  renderFluxObjects,
} from './flux.ts'
import {
  type BundleOptions,
  requiredComponentNames,
  type SelectedComponent,
  selectComponents,
} from './select-components.ts'
import { writeSettings } from './settings.ts'

/** A cluster, as far as bundles look at it. */
export interface BundleClusterState {
  /** Version of Kubernetes, "v1.34.3". */
  readonly version: string
  readonly nodes: readonly {
    readonly name: string
    readonly isReady: boolean
    /** Name and version of its system, "Talos (v1.13.6)". */
    readonly system: string
  }[]
  /** API groups that CRDs and extension API servers provide. */
  readonly apis: ReadonlySet<string>
  /** Whether the cluster has a Flux before 2.7. */
  readonly isFluxOld?: boolean
  /** What helm has installed: "namespace/name". */
  readonly installed: ReadonlySet<string>
  /** Drivers of volumes. */
  readonly drivers: readonly string[]
  /** Objects of the kinds that a bundle makes. */
  readonly objects: readonly KubeObject[]
}

/** What becomes of a component. */
export interface ComponentStep {
  readonly component: string
  readonly namespace: string
  readonly version: string
  /** "first" goes by helm, before Flux can run. */
  readonly action: 'change' | 'create' | 'first' | 'keep' | 'leave' | 'spare'
  /** Why, or what changes; may be empty. */
  readonly message: string
}

/** Something that the cluster lacks. */
export interface MissingPrerequisite {
  readonly what: string
  /** Whether nothing can be applied. */
  readonly isFatal: boolean
}

/** All that would happen, in this order. */
export interface BundlePlan {
  readonly lacks: readonly MissingPrerequisite[]
  readonly steps: readonly ComponentStep[]
  /** Namespaces and the like that are not there, or are different. */
  readonly foundation: readonly KubeObject[]
  /** To be installed by helm, one after another. */
  readonly first: readonly SelectedComponent[]
  /** For Flux. */
  readonly releases: readonly KubeObject[]
}

/** Name of the component that installs Keelson itself. */
export const KEELSON_COMPONENT = 'keelson'

const FLUX = 'helm.toolkit.fluxcd.io'
/** Drivers of volumes that the components of bundles know how to work with. */
const STORAGE = ['csi.keelson.io', 'linstor.csi.linbit.com']
/** Fields of a spec that are rendered only in some cases, and must be removed in the others. */
const OPTIONAL_FIELDS = ['dependsOn', 'insecure', 'postRenderers', 'values']

/** Actions that need the user's explicit consent. */
export interface Consent {
  /** Components that are installed although the cluster has them from others. */
  readonly takeOver: readonly string[]
  /** Whether another bundle may be replaced. */
  readonly replace: boolean
}

/** Plans a bundle. Throws as `selectComponents` does. */
export function planBundle(
  bundle: Bundle,
  options: BundleOptions,
  found: BundleClusterState,
  { replace, takeOver }: Consent = { replace: false, takeOver: [] },
): BundlePlan {
  const live = new Map(found.objects.map((object) => [kubeObjectKey(object), object]))
  const left = new Map(
    [...bundle.components.values()].flatMap((component) => {
      const why = takeOver.includes(component.name) ? '' : ownerOf(component, found, live)
      return why === '' ? [] : [[component.name, why] as const]
    }),
  )

  const chosen = selectComponents(bundle, options, new Set(left.keys()))
  const first = chosen.filter((one) => needsHelm(one, found, live))
  const settings: KubeObject = {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {
      name: 'bundle',
      namespace: BUNDLE_NAMESPACE,
      labels: { [BUNDLE_LABEL]: bundle.name },
    },
    data: writeSettings(bundle.name, options),
  }

  const differs = (object: KubeObject) => !isUpToDate(live.get(kubeObjectKey(object)), object)
  const releases = renderFluxObjects(bundle, chosen, found.isFluxOld)
  const wanted = new Map(releases.map((release) => [kubeObjectKey(release), release]))
  const steps = chosen.map(({ component }): ComponentStep => {
    const { name, namespace, version } = component
    const key = kubeObjectKey({ kind: 'HelmRelease', metadata: { name, namespace } })
    const [before, after] = [live.get(key), wanted.get(key)]
    const step = { component: name, namespace, version }
    if (first.some((one) => one.component === component)) {
      return { ...step, action: 'first', message: 'with Helm, since Flux needs it' }
    }

    if (!before || !after) return { ...step, action: 'create', message: '' }
    if (isUpToDate(before, after)) return { ...step, action: 'keep', message: '' }
    return { ...step, action: 'change', message: changesOf(before, after) }
  })

  const requiredNames = requiredComponentNames(bundle, options)
  return {
    lacks: [...lacksOf(bundle, found, replace), ...storageLacks(bundle, chosen, found)],
    first,
    foundation: [...prerequisiteObjects(bundle, chosen), settings].filter(differs),
    releases: releases.filter(differs),
    steps: [
      ...steps,
      ...[...left].flatMap(([name, message]): ComponentStep[] => {
        const component = bundle.components.get(name)!
        const { namespace, version } = component
        if (!requiredNames.has(name)) return []
        return [{ component: name, namespace, version, action: 'leave', message }]
      }),
      ...sparesOf(found, wanted),
    ],
  }
}

/**
 * Helm installs the components that Flux needs. It also changes their values until Flux has adopted
 * them, because a wrong value may be what keeps Flux from starting.
 */
function needsHelm(
  { component, values }: SelectedComponent,
  found: BundleClusterState,
  live: ReadonlyMap<string, KubeObject>,
): boolean {
  const { first, name, namespace, release } = component
  if (!first) return false
  if (!found.apis.has(FLUX)) return true

  const known = live.get(kubeObjectKey({ kind: 'HelmRelease', metadata: { name, namespace } }))
  if (!known || known.status?.lastAttemptedRevision) return false

  const isChanged = !covers(known.spec.values ?? {}, values, true)
  return isChanged && found.installed.has(`${namespace}/${release}`)
}

/** A component's existing owner, unless that is a bundle; empty for none. */
function ownerOf(
  { apis, name, namespace, network, release }: Component,
  found: BundleClusterState,
  live: ReadonlyMap<string, KubeObject>,
): string {
  const known = live.get(kubeObjectKey({ kind: 'HelmRelease', metadata: { name, namespace } }))
  if (known) {
    return known.metadata.labels?.[BUNDLE_LABEL]
      ? ''
      : 'another Flux HelmRelease already provides it'
  }

  if (found.installed.has(`${namespace}/${release}`)) return ''

  const served = apis.find((api) => found.apis.has(api))
  if (served) return `${served} is served already`
  return network && found.nodes.some(({ isReady }) => isReady)
    ? 'the cluster has another CNI plugin'
    : ''
}

function sparesOf(
  found: BundleClusterState,
  wanted: ReadonlyMap<string, KubeObject>,
): readonly ComponentStep[] {
  return found.objects.flatMap((object): ComponentStep[] => {
    const { labels, name, namespace = '' } = object.metadata
    if (
      object.kind !== 'HelmRelease' ||
      !labels?.[BUNDLE_LABEL] ||
      wanted.has(kubeObjectKey(object))
    ) {
      return []
    }

    const message = `keeps running; kubectl delete helmrelease -n ${namespace} ${name} removes it`
    return [
      {
        component: name,
        namespace,
        version: releaseChartVersion(object),
        action: 'spare',
        message,
      },
    ]
  })
}

function lacksOf(
  { name, needs }: Bundle,
  { nodes, objects, version }: BundleClusterState,
  replace: boolean,
): MissingPrerequisite[] {
  const lacks: MissingPrerequisite[] = []
  const { kubernetes, talos } = needs
  if (kubernetes && isOlder(version, kubernetes)) {
    lacks.push({ what: `Kubernetes is ${version}, and ${kubernetes} is needed`, isFatal: true })
  }

  for (const node of nodes) {
    const [, running] = /^Talos \((v[^)]+)\)/.exec(node.system) ?? []
    if (running && talos && isOlder(running, talos)) {
      lacks.push({ what: `${node.name} has Talos ${running}, not ${talos}`, isFatal: true })
    }
  }

  const other = objects.find((one) => kubeObjectKey(one) === `ConfigMap ${BUNDLE_NAMESPACE}/bundle`)
    ?.data?.['bundle-name']
  if (other && other !== name) {
    lacks.push({
      what: `the cluster has the bundle ${other}: --replace changes it`,
      isFatal: !replace,
    })
  }

  return lacks
}

function storageLacks(
  bundle: Bundle,
  chosen: readonly SelectedComponent[],
  { drivers }: BundleClusterState,
): MissingPrerequisite[] {
  if (drivers.some((driver) => STORAGE.includes(driver))) return []
  if (chosen.some(({ component }) => component.name === KEELSON_COMPONENT)) return []

  const setting = bundle.components.get(KEELSON_COMPONENT)?.registry
  const hint = setting ? `; --set ${setting}=ADDRESS installs Keelson with the bundle` : ''
  const what = `the Keelson CSI driver is not installed: databases wait for their disks until it is${hint}`
  return [{ what, isFatal: false }]
}

/** "Kind namespace/name". */
export function kubeObjectKey({ kind, metadata }: Pick<KubeObject, 'kind' | 'metadata'>): string {
  return `${kind} ${metadata.namespace ? `${metadata.namespace}/` : ''}${metadata.name}`
}

/** Version of the chart that a release asks for; empty if its source has it. */
export function releaseChartVersion({ spec }: KubeObject): string {
  return spec?.chart?.spec?.version ?? ''
}

function isOlder(version: string, least: string): boolean {
  const numbers = (text: string) => (text.match(/\d+/g) ?? []).map(Number)
  const [have, want] = [numbers(version), numbers(least)]
  const at = want.findIndex((part, index) => part !== (have[index] ?? 0))
  return at >= 0 && (have[at] ?? 0) < want[at]!
}

function isUpToDate(live: KubeObject | undefined, wanted: KubeObject): boolean {
  return covers(live, wanted) && removedFields(live, wanted).length === 0
}

function removedFields(live: KubeObject | undefined, wanted: KubeObject): readonly string[] {
  return OPTIONAL_FIELDS.filter((key) => live?.spec?.[key] && !wanted.spec?.[key])
}

/** Whether an object is as wanted. Kubernetes adds fields, but never to values and data. */
function covers(live: unknown, wanted: unknown, exactly = false): boolean {
  if (Array.isArray(wanted)) {
    return (
      Array.isArray(live) &&
      live.length === wanted.length &&
      wanted.every((value, index) => covers(live[index], value, exactly))
    )
  }

  if (!isMap(wanted)) return live === wanted
  if (!isMap(live)) return false
  if (exactly && Object.keys(live).length !== Object.keys(wanted).length) return false
  return Object.entries(wanted).every(([key, value]) =>
    covers(live[key], value, exactly || key === 'values' || key === 'data'),
  )
}

function changesOf(before: KubeObject, after: KubeObject): string {
  const [from, to] = [releaseChartVersion(before), releaseChartVersion(after)]
  const changed = Object.keys(after.spec).filter(
    (key) => !covers(before.spec?.[key], after.spec[key], key === 'values'),
  )

  const others = [...changed, ...removedFields(before, after)]
  if (from === to) return others.join(', ')
  return [`version ${from} to ${to}`, ...others.filter((key) => key !== 'chart')].join(', ')
}
