/** Sums what an app's pods and claims take, as its tenant's quota and usage count them. */
import type { ReportAppRequest } from '@keelson/shared/api'
import { APP_KIND, APP_NAME, quantityToInteger } from '@keelson/shared/apps'
import { type ApiServer, type KubeObject, PODS } from '../../api-server/index.ts'
import type { Pod } from '../persistent-volume/index.ts'
import type { StorageClaim } from '../tenant/claims.ts'
import { type CountedPod, sumPodUsage } from '../tenant/pods.ts'

type AppUsage = Pick<ReportAppRequest, 'classStorageBytes' | 'cpuMillis' | 'memoryBytes'>

/** `claims` are those of the app's namespace. */
export async function measureApp(
  api: ApiServer,
  kind: string,
  { name, namespace = '' }: KubeObject['metadata'],
  claims: readonly StorageClaim[],
): Promise<AppUsage> {
  const query = { labelSelector: `${APP_KIND}=${kind},${APP_NAME}=${name}` }
  const pods = await api.list<CountedPod & Pick<Pod, 'spec'>>(PODS, { namespace, query })
  const limits = sumPodUsage(pods, {})

  // Some operators do not copy the app's labels to its claims.
  const mounted = new Set(
    pods
      .flatMap(({ spec }) => spec.volumes ?? [])
      .map((one) => one.persistentVolumeClaim?.claimName),
  )

  const classStorageBytes: Record<string, bigint> = {}
  for (const { metadata, spec } of claims) {
    const isLabelled = metadata.labels?.[APP_KIND] === kind && metadata.labels[APP_NAME] === name
    if (!isLabelled && !mounted.has(metadata.name)) continue

    const { resources, storageClassName = '' } = spec
    const bytes = quantityToInteger(resources?.requests?.storage ?? 0)
    classStorageBytes[storageClassName] = (classStorageBytes[storageClassName] ?? 0n) + bytes
  }

  return {
    classStorageBytes,
    cpuMillis: quantityToInteger(limits['limits.cpu'] ?? 0, 1_000n),
    memoryBytes: quantityToInteger(limits['limits.memory'] ?? 0),
  }
}
