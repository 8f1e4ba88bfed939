/** Renders a bundle as Flux sources and HelmReleases, in dependency order. */
import type { Scope } from '../apps/index.ts'
import type { Bundle } from './bundle.ts'
import type { ChartLocation } from './chart-location.ts'
import type { SelectedComponent } from './select-components.ts'

/** An object of Kubernetes. */
export interface KubeObject {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly namespace?: string
    readonly generation?: number
    readonly labels?: Readonly<Record<string, string>>
  }
  // biome-ignore lint/suspicious/noExplicitAny: each kind has fields of its own.
  readonly [field: string]: any
}

/** Label with the name of the bundle that something belongs to. */
export const BUNDLE_LABEL = 'keelson.io/bundle'
/** Namespace of what belongs to the bundle as a whole. */
export const BUNDLE_NAMESPACE = 'keelson-bundle'

const INTERVAL = '5m'
/**
 * Tries again in place. An uninstallation would delete adopted CRDs with all their objects, and the
 * rollback of an adopted release has no target, so Flux would give up.
 */
const RETRY = { crds: 'CreateReplace', strategy: { name: 'RetryOnFailure', retryInterval: '1m' } }
/** Also refuses to adopt the objects of another installation. */
const RETRY_STATEFUL = { ...RETRY, disableTakeOwnership: true }
/** Flux before 2.7 can try again only after it has uninstalled or rolled back the release. */
const REMEDIATE = { crds: 'CreateReplace', remediation: { retries: -1 } }

/** What is there before any chart: namespaces, and objects that charts look for. */
export function prerequisiteObjects(
  bundle: Bundle,
  chosen: readonly SelectedComponent[],
): readonly KubeObject[] {
  const labels = { [BUNDLE_LABEL]: bundle.name }
  const spaces = Map.groupBy(chosen, ({ component }) => component.namespace)
  const namespace = (name: string, privileged: boolean): KubeObject => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: {
      name,
      labels: {
        ...labels,
        'cozystack.io/system': 'true',
        ...(privileged && { 'pod-security.kubernetes.io/enforce': 'privileged' }),
      },
    },
  })

  return [
    namespace(BUNDLE_NAMESPACE, false),
    ...[...spaces].map(([name, all]) =>
      namespace(
        name,
        all.some(({ component }) => component.privileged),
      ),
    ),
    ...chosen.flatMap(({ component, objects }) =>
      (objects as readonly KubeObject[]).map((object) => ({
        ...object,
        metadata: {
          ...(object.kind !== 'Namespace' && { namespace: component.namespace }),
          ...object.metadata,
          labels,
        },
      })),
    ),
  ]
}

/** Sources and releases, each after what it needs. */
export function renderFluxObjects(
  bundle: Bundle,
  chosen: readonly SelectedComponent[],
  isFluxOld = false,
): readonly KubeObject[] {
  const labels = { [BUNDLE_LABEL]: bundle.name }
  const retry = isFluxOld ? REMEDIATE : RETRY
  const sources = new Map<string, KubeObject>()
  const spaces = new Map(chosen.map(({ component: { name, namespace } }) => [name, namespace]))
  const releases = chosen.map(({ component, dependsOn, patches, place, values }): KubeObject => {
    const { chart, name, namespace, release, version } = component
    const sourceRef = {
      kind: place.kind,
      name: nameOf(component.address),
      namespace: BUNDLE_NAMESPACE,
    }

    const isGit = place.kind === 'GitRepository'
    sources.set(sourceRef.name, {
      apiVersion: 'source.toolkit.fluxcd.io/v1',
      kind: place.kind,
      metadata: { name: sourceRef.name, namespace: BUNDLE_NAMESPACE, labels },
      spec: isGit ? gitSpec(place, version, chosen) : helmSpec(place),
    })

    const again = component.stateful ? RETRY_STATEFUL : retry
    return {
      apiVersion: 'helm.toolkit.fluxcd.io/v2',
      kind: 'HelmRelease',
      metadata: { name, namespace, labels },
      spec: {
        interval: INTERVAL,
        timeout: '10m',
        releaseName: release,
        chart: {
          spec: {
            ...(isGit
              ? { chart: `./${chart}`, reconcileStrategy: 'Revision' }
              : { chart, version }),
            sourceRef,
          },
        },
        install: again,
        upgrade: again,
        ...(dependsOn.length > 0 && {
          dependsOn: dependsOn.map((other) => ({ name: other, namespace: spaces.get(other)! })),
        }),
        ...(Object.keys(values).length > 0 && { values }),
        ...(patches.length > 0 && { postRenderers: [{ kustomize: { patches } }] }),
        // Passwords and the like, which no bundle has.
        valuesFrom: [{ kind: 'Secret', name: `${name}-values`, optional: true }],
      },
    }
  })

  return [...sources.values(), ...releases]
}

function gitSpec({ url }: ChartLocation, tag: string, chosen: readonly SelectedComponent[]): Scope {
  const charts = chosen.filter(({ place }) => place.url === url).map(({ component }) => component)
  const folders = new Set(charts.map(({ chart }) => `!/${chart.split('/')[0]}`))
  const files = charts.flatMap(({ chart, ignore }) => ignore.map((file) => `/${chart}/${file}`))
  return { interval: '1h', url, ref: { tag }, ignore: ['/*', ...folders, ...files, ''].join('\n') }
}

function helmSpec({ insecure, url }: ChartLocation): Scope {
  const isOci = url.startsWith('oci:')
  return { interval: '1h', url, ...(isOci && { type: 'oci', ...(insecure && { insecure }) }) }
}

function nameOf(address: string): string {
  return address
    .replace(/^\w+:\/\/|\.git$/g, '')
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replace(/^-|-$/g, '')
}
