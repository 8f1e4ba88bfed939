/**
 * The controller of a managed app: renders, applies and prunes its objects, and reports its status.
 */
import {
  type App,
  findIgnoredFields,
  type Instance,
  type Rendered,
  unknownFields,
} from '@keelson/shared/apps'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { finalizerNamed, ownerReference } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import {
  type AppObject,
  appKind,
  type ConditionInput,
  updateObjectStatus,
  warningConditions,
  watchClosedApps,
} from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { judgeBackups } from './backups.ts'
import { type AppEvidence, findNotReadyCause, withOperatorWarnings } from './causes.ts'
import { cleanUp, hasOrphanFinalizer, hasOrphans } from './cleanup.ts'
import { collectEvidence } from './evidence.ts'
import { watchGrowingClaims } from './growth.ts'
import { getLiveObjects } from './live.ts'
import { watchPendingAddresses } from './load-balancers.ts'
import { unlessNamesTaken } from './name-conflicts.ts'
import {
  applyAppObjects,
  applyAppPatches,
  type FoundObjects,
  hasClusterScopedObjects,
  isOptional,
  type NamedObject,
  type NotReadyCause,
  type OwnerApp,
  pruneAppObjects,
  readAppObjects,
} from './objects.ts'
import { retryFailedObjects } from './operator-retry.ts'
import { loadAppPasswords } from './passwords.ts'
import { platformTemplateValues } from './platform.ts'
import { followSentinel } from './redis-roles.ts'
import type { AppReporter } from './report.ts'
import { isWorkload, pendingChange } from './rollout.ts'
import { RESTORED_BY } from './saved-app.ts'
import { retryStalledJobs } from './stalled-jobs.ts'
import { ownerAndAncestorNamespaces } from './tenants.ts'

/** An order of an app. */
type Order = AppObject & {
  readonly spec?: Instance['spec']
  readonly status?: {
    readonly objects?: readonly NamedObject[]
    readonly backupAwaitedSince?: string
  }
}

/** What an operator does is watched; this is for Secrets that it makes. */
const SOON_MS = 10_000
const LATE_MS = 60_000
const PERIOD_MS = 300_000
const DELETING_MS = 3_000
const MESSAGE_CHARACTERS = 2_000
/** Keeps the app until the objects that the garbage collector does not delete are gone. */
const { hold, isHeld, letGo } = finalizerNamed('keelson.io/app')

/** Creates the controller; its keys are those of the app's objects. */
export function createAppController(
  app: App,
  world: ControllerContext,
  reporter: AppReporter,
): Controller {
  const kind = appKind(app.kind, app.plural)
  const { objects } = world
  const orders = objects<Order>(kind)
  const live = getLiveObjects(world)
  const addresses = watchPendingAddresses(world, app.kind, () => orders.all())
  const closed = watchClosedApps(world, app.kind)
  const growing = watchGrowingClaims(world)

  /** UIDs by key. The orphan finalizer can come and go between two passes. */
  const orphaning = new Map<string, string | undefined>()

  const ownerOf = (order: Order): OwnerApp => ({
    namespace: order.metadata.namespace ?? '',
    reference: ownerReference(kind, order),
    recorded: order.status?.objects ?? [],
  })

  async function keep(order: Order): Promise<number> {
    const { name, namespace = '', uid } = order.metadata
    const owner = ownerOf(order)
    const [kept, platform, tenants] = await Promise.all([
      loadAppPasswords(world, namespace, `${app.prefix}${name}`),
      platformTemplateValues(world, namespace),
      ownerAndAncestorNamespaces(world, namespace),
    ])

    const instance: Instance = {
      name,
      namespace,
      uid,
      platform: { ...platform, tenants },
      spec: order.spec ?? {},
      isFromBackup: order.metadata.annotations?.[RESTORED_BY] !== undefined,
      passwords: kept.known,
      previousUsers: kept.users,
      live: {},
    }

    const { own, read } = await readAppObjects(live, app, instance)
    const desired = app.render({ ...instance, live: { ...own, ...read } })
    await kept.keep(desired, owner.reference)

    const needsHold =
      app.cleanup(instance).length > 0 || (await hasClusterScopedObjects(live, desired))
    if (needsHold !== isHeld(order)) await (needsHold ? hold : letGo)(world.api, kind, order)

    const { deleting, spare, waiting } = await pruneAppObjects(world, live, owner, desired)
    const { current, failures, named, warnings } = await unlessNamesTaken(
      live,
      namespace,
      desired.objects,
      () => applyAppObjects(world, live, owner, desired, own),
    )

    failures.push(...(await applyAppPatches(world, live, owner, desired)))

    // The status describes the objects as they are after this pass.
    const hasChanged = Object.entries(current).some(([id, object]) => object !== own[id])
    const rendered = hasChanged
      ? app.render({ ...instance, passwords: desired.passwords, live: { ...current, ...read } })
      : desired

    reporter.offer(`${namespace}/${name}`, { order, rendered })

    const collect = (): Promise<AppEvidence> =>
      collectEvidence(world, live, owner, {
        desired: [...desired.objects.values()],
        objects: [...Object.values(current), ...Object.values(read).filter(isWorkload)],
      })

    let cause =
      failures[0] ??
      unfinished(rendered, current, read, deleting) ??
      (await growing.causeIn(namespace, collect))

    let isUrgent = false
    if (cause && failures.length === 0) {
      const evidence = await collect()
      const since = notReadySince(order) ?? world.now()
      cause = findNotReadyCause(evidence) ?? withOperatorWarnings(cause, evidence, since)
      if (cause.reason !== 'QuotaExceeded') await retryStalledJobs(world, evidence)

      isUrgent = await followSentinel(world, evidence.pods)
    }

    if (cause && rendered.isReady) await retryFailedObjects(world, live, owner)

    // The app still serves clients inside the cluster, so it stays ready.
    const unaddressed = await addresses.warningsOf(order)
    const message = [rendered.progress, unaddressed[0]].filter(Boolean).join('; ')
    const ready: ConditionInput = cause
      ? notReady(cause)
      : { type: 'Ready', status: 'True', reason: 'Ready', message }

    const backups = judgeBackups(
      rendered.backups,
      { lastBackup: rendered.glance.lastBackup, awaitedSince: order.status?.backupAwaitedSince },
      world.now(),
    )

    const facts = [
      ready,
      ...backups.conditions,
      ...notesOn(app, order),
      ...spareFacts(spare),
      ...warningConditions([
        ...rendered.warnings,
        ...backups.warnings,
        ...warnings,
        ...unaddressed,
        ...closed.warningsOf(order),
      ]),
    ]

    await updateObjectStatus(world, kind, order, facts, {
      objects: [...named, ...waiting, ...deleting, ...spare],
      backupAwaitedSince: backups.awaitedSince,
      progress: ready.message,
      secrets: rendered.secrets,
      services: rendered.services,
      ...Object.fromEntries(
        Object.entries(rendered.glance).map(([field, text]) => [field, text || null]),
      ),
    })

    if (isUrgent) return SOON_MS
    return cause ? requeueDelayMs(order, world.now()) : PERIOD_MS
  }

  async function finalize(key: string, order: Order): Promise<number | undefined> {
    if (!isHeld(order)) return undefined

    const owner = ownerOf(order)
    const isOrphaning = hasOrphanFinalizer(order) || orphaning.get(key) === order.metadata.uid
    if (!isOrphaning && !(await hasOrphans(world, live, owner))) {
      const selections = app.cleanup({ name: order.metadata.name, namespace: owner.namespace })
      const remaining = await cleanUp(world, live, owner, selections)
      if (remaining.length > 0) {
        await reportOnly(order, { reason: 'Deleting', message: `deleting ${remaining.join(', ')}` })
        return DELETING_MS
      }
    }

    await letGo(world.api, kind, order)
    return undefined
  }

  function reportOnly(order: Order, cause: NotReadyCause): Promise<void> {
    const ready = notReady(cause)
    return updateObjectStatus(world, kind, order, [ready], { progress: ready.message })
  }

  return {
    name: kind.plural,
    follow(look) {
      orders.onChange((key) => {
        const order = orders.all().get(key)
        if (!order) orphaning.delete(key)
        else if (hasOrphanFinalizer(order)) orphaning.set(key, order.metadata.uid)

        look(key)
      })
      addresses.onChange(look)
      closed.onChange(look)
      growing.onChange((namespace) => {
        for (const key of orders.all().keys()) {
          if (key.startsWith(`${namespace}/`)) look(key)
        }
      })
      live.onChange((owner) => {
        const [ownerKind, key = ''] = owner.split(' ')
        if (ownerKind === app.kind) look(key)
      })
    },
    async reconcile(key) {
      await orders.listed
      const cached = orders.all().get(key)
      if (!cached) return void reporter.offer(key, undefined)

      // Only the watch is sure to have seen the orphan finalizer, so it decides on deletion.
      if (cached.metadata.deletionTimestamp) return finalize(key, cached)

      // The cache can lack a deletion or the last pass's status. Applying the objects again would
      // give them back the owner that orphaning has removed.
      const order = await world.api.get<Order>(kind, key)
      if (!order || order.metadata.deletionTimestamp) return undefined

      try {
        return await keep(order)
      } catch (error) {
        if (!isCode(error, 'INVALID_ARGUMENT') && !isCode(error, 'PERMISSION_DENIED')) throw error

        await reportOnly(order, { reason: 'Refused', message: KeelsonError.from(error).message })
        return requeueDelayMs(order, world.now())
      }
    },
  }
}

/**
 * The delay before a waiting app is reconciled again. It grows with the wait, which favours new
 * apps.
 */
export function requeueDelayMs(
  { metadata, status }: Pick<Order, 'metadata' | 'status'>,
  now: number,
) {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  const since = Date.parse(ready?.lastTransitionTime ?? metadata.creationTimestamp ?? '')
  return Math.min(LATE_MS, Math.max(SOON_MS, now - since || 0))
}

function notReadySince({ status }: Order): number | undefined {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  return ready?.status === 'False' ? Date.parse(ready.lastTransitionTime ?? '') : undefined
}

/** What is left to do before the current generation serves clients. */
function unfinished(
  { isReady, objects, progress, waiting }: Rendered,
  current: FoundObjects,
  read: FoundObjects,
  deleting: readonly NamedObject[],
): NotReadyCause | undefined {
  if (!isReady && progress !== '') return { reason: 'Progressing', message: progress }

  if (!isReady) {
    const [first] = waiting
    const message = first ? `${first[0]} waits for ${first[1]}` : 'the app is being created'
    return { reason: 'Waiting', message }
  }

  const message = [
    ...[...objects].map(([id, part]) => !isOptional(part) && pendingChange(part, current[id])),
    ...Object.values(read).map((object) => isWorkload(object) && pendingChange(object, object)),
    ...deleting.map(({ kind, name }) => `${kind} ${name} is being deleted`),
  ].find(Boolean)

  return message ? { reason: 'Progressing', message } : undefined
}

function notReady({ message, reason }: NotReadyCause): ConditionInput {
  const line = message.replaceAll(/\s+/g, ' ').slice(0, MESSAGE_CHARACTERS)
  return { type: 'Ready', status: 'False', reason, message: line }
}

function spareFacts(spare: readonly NamedObject[]): readonly ConditionInput[] {
  if (spare.length === 0) return []

  const names = spare.map(({ name }) => name).join(', ')
  const message = `no server uses ${names} now; delete unneeded claims with kubectl delete pvc`
  return [{ type: 'DisksSpare', status: 'True', reason: 'Kept', message }]
}

/** Reports fields that have no effect, so that users do not assume they work. */
function notesOn({ schema }: App, { spec }: Order): readonly ConditionInput[] {
  const notes = [...unknownFields(spec, schema), ...findIgnoredFields(spec, schema)]
  if (notes.length === 0) return []
  return [{ type: 'FieldsIgnored', status: 'True', reason: 'NoEffect', message: notes.join('; ') }]
}
