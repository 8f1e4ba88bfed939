/** Tells the coordinator what each app uses, and what its backups save without the layer. */
import { LayerServiceService, ReportAppRequest } from '@keelson/shared/api'
import { APP_KIND, APP_NAME, type Rendered } from '@keelson/shared/apps'
import { appIdOf } from '@keelson/shared/model'
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import {
  CLAIMS,
  type Claim,
  handleOf,
  PERSISTENT_VOLUMES,
  type PersistentVolume,
} from '../persistent-volume/index.ts'
import type { SavedApp } from './saved-app.ts'
import { measureApp } from './usage.ts'

const RETRY_MS = 10_000

/** An app as its controller has last rendered it. */
export interface RenderedApp {
  readonly order: KubeObject & { readonly spec?: SavedApp['spec'] }
  readonly rendered: Pick<Rendered, 'data' | 'passwords' | 'users'>
}

/** A controller of its own, so that apps keep working while the coordinator is down. */
export interface AppReporter extends Controller {
  /** `undefined` says that the app is gone. */
  offer(key: string, app: RenderedApp | undefined): void
}

/** Reports the apps of one kind. */
export function createAppReporter(kind: string, world: ControllerContext): AppReporter {
  const { api, cluster, objects } = world
  const claims = objects<Claim>(CLAIMS)
  const persistentVolumes = objects<PersistentVolume>(PERSISTENT_VOLUMES)
  const latest = new Map<string, RenderedApp>()
  let look: ((key: string) => void) | undefined

  const persistentVolumeOf = (claim: Claim | undefined): PersistentVolume | undefined =>
    persistentVolumes.all().get(claim?.spec.volumeName ?? '')

  const volumeUidOf = (claim: Claim | undefined): string =>
    cluster.volumes.all().get(handleOf(persistentVolumeOf(claim)) ?? '')?.meta?.uid ?? ''

  function describe(
    { order, rendered }: RenderedApp,
    ownClaims: readonly Claim[],
  ): Partial<ReportAppRequest> {
    const { creationTimestamp = '', labels = {}, namespace, uid = '' } = order.metadata
    const { data, passwords, users } = rendered

    const dataClaim = claims.all().get(`${namespace}/${data.claim}`)

    const saved: SavedApp = {
      spec: { ...order.spec, ...data.spec },
      passwords: { ...passwords, ...data.passwords },
      users,
      storageClass: dataClaim?.spec.storageClassName,
      filesystem: persistentVolumeOf(dataClaim)?.spec.csi?.fsType,
    }

    return {
      uid,
      labels,
      createdAtSeconds: Date.parse(creationTimestamp) / 1_000,
      definition: JSON.stringify(saved),
      volumeUids: [...new Set([dataClaim, ...ownClaims].map(volumeUidOf))].filter(Boolean).sort(),
      savesData: data.claim !== undefined,
      dataVolumeUid: volumeUidOf(dataClaim),
      isStateless: data.stateless === true,
    }
  }

  return {
    name: `${kind}-reports`,
    follow(lookAt) {
      look = lookAt
      for (const key of latest.keys()) look(key)
    },
    offer(key, app) {
      if (app) latest.set(key, app)
      else latest.delete(key)

      look?.(key)
    },
    async reconcile(key) {
      await Promise.all([claims.listed, persistentVolumes.listed, cluster.volumes.listed])

      const [namespace = '', name = ''] = key.split('/')
      const app = latest.get(key)
      const nearby = [...claims.all().values()].filter(
        (one) => one.metadata.namespace === namespace,
      )

      const own = nearby.filter(
        ({ metadata: { labels } }) => labels?.[APP_KIND] === kind && labels[APP_NAME] === name,
      )

      const usage = app && (await measureApp(api, kind, app.order.metadata, { nearby, own }))
      const id = appIdOf({ kind, name, namespace })
      const report = { app: id, ...usage, ...(app && describe(app, own)) }
      await cluster.report(LayerServiceService.reportApp, ReportAppRequest.fromPartial(report))

      // The watches may not have the volume of a new claim yet.
      return app?.rendered.data.claim && !report.dataVolumeUid ? RETRY_MS : undefined
    },
  }
}
