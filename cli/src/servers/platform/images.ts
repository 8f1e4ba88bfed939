/** Lists the container images that an installation needs, and those that its archives contain. */
import { createLocalRunner } from '@keelson/shared/exec'
import { isMap } from '@keelson/shared/model'
import type { Artifact } from '../host/index.ts'
import { layerObjects, podNetworkObjects } from './manifests.ts'
import { KUBERNETES, kubeadmImages } from './pins.ts'
import type { PlatformPlan } from './survey.ts'

const LIST_MS = 600_000

/** The images of Kubernetes itself, the pod network and the CSI sidecars. */
export async function baseImages(plan: PlatformPlan): Promise<string[]> {
  const network = plan.podNetwork === 'kube-router' ? await podNetworkObjects(plan) : []
  return [...kubeadmImages(KUBERNETES), ...imagesIn([network, await layerObjects(plan)])]
}

/** The images of all containers in these Kubernetes objects, by their full names. */
export function imagesIn(value: unknown): string[] {
  if (Array.isArray(value)) return value.flatMap(imagesIn)
  if (!isMap(value)) return []

  // The schemas of CRDs have these keys too, but not as lists.
  const containers = [value.initContainers, value.containers].filter(Array.isArray).flat()
  const own = containers.flatMap(({ image }) => (typeof image === 'string' ? fullName(image) : []))
  return [...own, ...imagesIn(Object.values(value))]
}

/** The names in the archives' indexes, which OCI and Docker both write as JSON strings. */
export async function archivedImages(
  archives: readonly Artifact[],
  signal: AbortSignal,
): Promise<ReadonlySet<string>> {
  const runner = createLocalRunner()
  const names = new Set<string>()

  for (const { file } of archives) {
    const args = ['-xOf', file, '--force-local', '--wildcards', '*.json']
    const { stdout } = await runner.run({ file: 'tar', args, signal, timeoutMs: LIST_MS })
    for (const text of stdout.split('"')) names.add(fullName(text))
  }

  return names
}

/** Adds the registry and tag that the kubelet assumes. */
function fullName(image: string): string {
  const [first = '', ...rest] = image.split('/')
  const hasRegistry = rest.length > 0 && /[.:]|^localhost$/.test(first)
  const named = hasRegistry ? image : `docker.io/${rest.length > 0 ? '' : 'library/'}${image}`
  return /[:@][^/]*$/.test(named) ? named : `${named}:latest`
}
