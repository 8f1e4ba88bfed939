/** Collects the pods, claims and events of an app that is not ready. */
import { APP_KIND, APP_NAME } from '@keelson/shared/apps'
import { isCode } from '@keelson/shared/errors'
import { EVENTS, type KubeObject, type ObjectKind, PODS } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import type { AppEvidence, Claim, Pod, Quota, WarningEvent } from './causes.ts'
import type { LiveObjects } from './live.ts'
import type { OwnerApp } from './objects.ts'
import { cachedRequest } from './request-cache.ts'

const CLAIMS = { ...PODS, kind: 'PersistentVolumeClaim', plural: 'persistentvolumeclaims' }
const QUOTAS = { ...PODS, kind: 'ResourceQuota', plural: 'resourcequotas' }
/** API versions of the kinds through which operators create pods. */
const CREATORS: Readonly<Record<string, string>> = { StatefulSet: 'apps/v1', Job: 'batch/v1' }

/** The apps of a namespace share the requests. */
export async function collectEvidence(
  world: ControllerContext,
  live: LiveObjects,
  { namespace, reference }: OwnerApp,
  { desired, objects }: Pick<AppEvidence, 'desired' | 'objects'>,
): Promise<AppEvidence> {
  const list = <T extends KubeObject>(kind: ObjectKind, query = {}): Promise<readonly T[]> =>
    cachedRequest(world, `${kind.plural} in ${namespace}`, () =>
      world.api.list<T>(kind, { namespace, query }).catch((error) => {
        // The RBAC manifests of earlier releases do not allow listing events.
        if (isCode(error, 'PERMISSION_DENIED')) return []
        throw error
      }),
    )

  const [allPods, allClaims, warnings, quotas] = await Promise.all([
    list<Pod>(PODS),
    list<Claim>(CLAIMS),
    list<WarningEvent>(EVENTS, { fieldSelector: 'type=Warning' }),
    list<Quota>(QUOTAS),
  ])

  const uids = new Set(objects.map(({ metadata }) => metadata.uid))
  const belongs = ({ metadata: { labels = {}, ownerReferences = [] } }: KubeObject) =>
    (labels[APP_KIND] === reference.kind && labels[APP_NAME] === reference.name) ||
    ownerReferences.some(({ uid }) => uids.has(uid))

  const creators: KubeObject[] = []
  for (const { involvedObject, reason } of warnings) {
    const { kind, name } = involvedObject
    const apiVersion = CREATORS[kind]
    if (reason !== 'FailedCreate' || !apiVersion) continue

    const creator = await live.get({ apiVersion, kind, metadata: { name } }, namespace)
    if (creator && belongs(creator)) creators.push(creator)
  }

  const pods = allPods.filter(belongs)
  const volumes = pods.flatMap(({ spec }) => spec?.volumes ?? [])
  const mounted = new Set(volumes.map((volume) => volume.persistentVolumeClaim?.claimName))
  const claims = allClaims.filter((claim) => belongs(claim) || mounted.has(claim.metadata.name))
  return { claims, desired, objects: [...objects, ...creators], pods, quotas, warnings }
}
