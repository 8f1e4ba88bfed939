/** Sums what an app's pods and claims take, as its tenant's quota and usage count them. */
import type { ReportAppRequest } from '@keelson/shared/api'
import { APP_KIND, APP_NAME, quantityToInteger } from '@keelson/shared/apps'
import { type ApiServer, type KubeObject, PODS } from '../../api-server/index.ts'
import type { Claim, Pod } from '../persistent-volume/index.ts'
import type { StorageClaim } from '../tenant/claims.ts'
import { type CountedPod, sumPodUsage } from '../tenant/pods.ts'

type AppUsage = Pick<ReportAppRequest, 'classStorageBytes' | 'cpuMillis' | 'memoryBytes'>

type AppClaim = StorageClaim & Pick<Claim, 'spec'>

/** `nearby` are the claims of the app's namespace, and `own` those of them with its labels. */
export async function measureApp(
  api: ApiServer,
  kind: string,
  { name, namespace = '' }: KubeObject['metadata'],
  { nearby, own }: Readonly<Record<'nearby' | 'own', readonly AppClaim[]>>,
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
  const claims = new Set([...own, ...nearby.filter(({ metadata }) => mounted.has(metadata.name))])
  for (const { spec } of claims) {
    if (!spec.volumeName) continue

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
