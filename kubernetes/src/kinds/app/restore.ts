/**
 * Creates the apps of restored backups. The claim and the passwords come first, because the app
 * would otherwise get new ones. Each object names its restore, so every step can be repeated, and
 * nothing else is ever changed or deleted.
 */
import { type AppRestore, AppRestoreResult, LayerServiceService } from '@keelson/shared/api'
import { APP_KIND, APP_NAME, type App, IS_ADOPTED } from '@keelson/shared/apps'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { type AppPlace, isMap, parseAppId } from '@keelson/shared/model'
import {
  type KubeObject,
  keyOf,
  type ObjectKind,
  ownerReference,
  SECRETS,
} from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { appKind } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { CLAIMS, PERSISTENT_VOLUMES, persistentVolumeFor } from '../persistent-volume/index.ts'
import { isForTenants } from '../tenant/roles.ts'
import { passwordSecret } from './passwords.ts'
import { RESTORED_BY, type SavedApp } from './saved-app.ts'

const POLL_MS = 2_000
const MESSAGE_CHARACTERS = 2_000

type Part = readonly [kind: ObjectKind, object: KubeObject]

/** The objects of a restore, in the order of their creation. The app is the last. */
type Parts = readonly Part[]

/** Creates the controller; it has one key. */
export function createAppRestoreController(
  world: ControllerContext,
  catalogue: ReadonlyMap<string, App>,
): Controller {
  return {
    name: 'app-restores',
    follow: (look) => look('all'),
    async reconcile() {
      const { cluster } = world
      const method = LayerServiceService.reportAppRestores
      const { restores } = await cluster.report(method, { results: [] })

      const results = await Promise.all(restores.map((one) => attempt(world, catalogue, one)))
      if (results.length > 0) await cluster.report(method, { results })
      return POLL_MS
    },
  }
}

async function attempt(
  world: ControllerContext,
  catalogue: ReadonlyMap<string, App>,
  restore: AppRestore,
): Promise<AppRestoreResult> {
  const { operation } = restore
  let parts: Parts = []

  try {
    parts = planParts(world, catalogue, restore)
    const claim = await createParts(world, parts, operation)
    const { name, uid } = claim?.metadata ?? {}
    return AppRestoreResult.fromPartial({ operation, claim: name ?? '', claimUid: uid ?? '' })
  } catch (error) {
    // Anything else can pass, such as a full quota or a namespace that is still being created.
    const isFinal = isCode(error, 'ALREADY_EXISTS') || isCode(error, 'INVALID_ARGUMENT')
    if (isFinal) await removeParts(world, parts, operation)

    const message = KeelsonError.from(error).message.slice(0, MESSAGE_CHARACTERS)
    return AppRestoreResult.fromPartial({ operation, isWaiting: !isFinal, message })
  }
}

function planParts(
  world: ControllerContext,
  catalogue: ReadonlyMap<string, App>,
  restore: AppRestore,
): Parts {
  const place = parseAppId(restore.app)
  const app = [...catalogue.values()].find(({ kind }) => kind === place.kind)
  if (!app) throw new KeelsonError('NOT_FOUND', `the kind ${place.kind} is not installed`)

  if (restore.isForTenant && !isForTenants(app.plural)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `only cluster administrators can create ${app.kind} apps`,
    )
  }

  const { name, namespace } = place
  const saved: SavedApp = JSON.parse(restore.definition)
  const hasData = restore.volumeUid !== ''
  const spec = hasData ? saved.spec : withoutOwnBackups(saved.spec)

  const parts: Parts = [
    ...(hasData ? planClaim(world, app, place, saved, restore.volumeUid) : []),
    [SECRETS, passwordSecret(namespace, `${app.prefix}${name}`, saved)],
    [
      appKind(app.kind, app.plural),
      { metadata: { name, namespace, labels: restore.labels }, spec },
    ],
  ]

  return parts.map(([kind, { metadata, ...rest }]) => {
    const annotations = { ...metadata.annotations, [RESTORED_BY]: restore.operation }
    return [kind, { ...rest, metadata: { ...metadata, annotations } }]
  })
}

/** Backups of the empty app would become the newest in the original's bucket. */
function withoutOwnBackups(spec: SavedApp['spec']): SavedApp['spec'] {
  return isMap(spec.backup) ? { ...spec, backup: { ...spec.backup, enabled: false } } : spec
}

function planClaim(
  { cluster }: ControllerContext,
  app: App,
  place: AppPlace,
  { filesystem, storageClass = '' }: SavedApp,
  volumeUid: string,
): Parts {
  const metadata = app.restoredClaim(place)
  if (!metadata) throw new KeelsonError('INVALID_ARGUMENT', `${app.kind} apps take no volume`)

  const volume = [...cluster.volumes.all().values()].find(({ meta }) => meta?.uid === volumeUid)
  if (!volume) throw new KeelsonError('UNAVAILABLE', 'the restored volume is not known yet')

  const { namespace } = place
  const claimRef = { namespace, name: metadata.name }
  const persistentVolume = persistentVolumeFor(volume, { claimRef, filesystem, storageClass })

  const labels = { ...metadata.labels, [APP_KIND]: app.kind, [APP_NAME]: place.name }
  const spec = {
    accessModes: persistentVolume.spec.accessModes,
    resources: { requests: persistentVolume.spec.capacity },
    storageClassName: storageClass,
    volumeName: persistentVolume.metadata.name,
  }

  // The quota can refuse the claim for long, so nothing comes before it.
  return [
    [CLAIMS, { metadata: { ...metadata, namespace, labels }, spec }],
    [PERSISTENT_VOLUMES, persistentVolume],
  ]
}

/** Returns the claim, if there is one. */
async function createParts(
  world: ControllerContext,
  parts: Parts,
  operation: string,
): Promise<KubeObject | undefined> {
  const { api } = world
  const [kindOfApp, wanted] = parts.at(-1)!

  // A refused spec or a taken name shows before anything is made.
  if (!(await findOwn(world, parts.at(-1)!, operation))) {
    await api.write(kindOfApp, wanted, { isDry: true, onWarning: () => undefined })
  }

  const made = new Map<ObjectKind, KubeObject>()
  for (const part of parts) {
    made.set(part[0], (await findOwn(world, part, operation)) ?? (await api.create(...part)))
  }

  // From here on, the volume goes with the app, as that of any other claim does.
  const ownerReferences = [ownerReference(kindOfApp, made.get(kindOfApp)!)]
  for (const [kind, object] of made) {
    if (kind === PERSISTENT_VOLUMES) {
      await api.patch(kind, keyOf(object), { spec: { persistentVolumeReclaimPolicy: 'Delete' } })
    } else if (kind !== kindOfApp && !object.metadata.annotations?.[IS_ADOPTED]) {
      await api.patch(kind, keyOf(object), { metadata: { ownerReferences } })
    }
  }

  return made.get(CLAIMS)
}

async function removeParts(
  world: ControllerContext,
  parts: Parts,
  operation: string,
): Promise<void> {
  for (const part of parts.toReversed()) {
    const object = await findOwn(world, part, operation)
    if (object) await world.api.remove(part[0], object)
  }
}

async function findOwn(
  { api }: ControllerContext,
  [kind, wanted]: Part,
  operation: string,
): Promise<KubeObject | undefined> {
  const object = await api.get(kind, keyOf(wanted))
  return object?.metadata.annotations?.[RESTORED_BY] === operation ? object : undefined
}
