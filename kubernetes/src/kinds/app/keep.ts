import {
  type App,
  type Instance,
  idleFields,
  type Rendered,
  unknownFields,
} from '@keelson/shared/apps'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { finalizerNamed, ownerReference } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { type AppObject, appKind, type Fact, report } from '../apps-group/index.ts'
import type { World } from '../world.ts'
import { liveIn } from './live.ts'
import { applyAll, hasWide, type Named, nameOf, removeOthers, seenOf } from './parts.ts'
import { passwordsOf } from './passwords.ts'
import { platformOf } from './platform.ts'

/** An order of an app. */
type Order = AppObject & {
  readonly spec?: Instance['spec']
  readonly status?: { readonly objects?: readonly Named[] }
}

/** What an operator does is watched; this is for Secrets that it makes. */
const SOON_MS = 10_000
const LATE_MS = 60_000
const PERIOD_MS = 300_000
/** Keeps the app until its objects of the whole cluster are gone: nobody else removes those. */
const { hold, isHeld, letGo } = finalizerNamed('keelson.io/app')

/** Makes the controller; its keys are those of the app's objects. */
export function keepApp(app: App, world: World): Controller {
  const kind = appKind(app.kind, app.plural)
  const { objects } = world
  const orders = objects<Order>(kind)
  const live = liveIn(world)

  async function keep(order: Order): Promise<number> {
    const { name, namespace = '' } = order.metadata
    const owner = ownerReference(kind, order)
    const [kept, platform] = await Promise.all([
      passwordsOf(world, namespace, `${app.prefix}${name}`),
      platformOf(world, namespace),
    ])
    const { known: passwords } = kept
    const instance = { name, namespace, spec: order.spec ?? {}, passwords, platform, live: {} }
    const seen = await seenOf(live, app, instance)
    const rendered = app.render({ ...instance, live: seen })
    await kept.keep(rendered.passwords, owner)
    const isWide = await hasWide(live, rendered)
    if (isWide !== isHeld(order)) await (isWide ? hold : letGo)(world.api, kind, order)
    const place = { namespace, told: order.status?.objects ?? [] }
    const missing = await applyAll(world, live, place, rendered, seen, owner)
    const spare = await removeOthers(world, live, order, rendered)
    const named = [...[...rendered.objects].map(nameOf), ...spare]
    const facts = [readyFact(rendered, missing), ...notesOn(app, order), ...spareFacts(spare)]
    await report(world, kind, order, facts, {
      objects: named,
      progress: rendered.progress,
      secrets: rendered.secrets,
      services: rendered.services,
      ...Object.fromEntries(
        Object.entries(rendered.glance).map(([field, text]) => [field, text || null]),
      ),
    })
    return rendered.isReady && !missing ? PERIOD_MS : patienceMs(order, world.now())
  }

  return {
    name: kind.plural,
    follow(look) {
      orders.onChange(look)
      live.onChange((owner) => {
        const [ownerKind, key = ''] = owner.split(' ')
        if (ownerKind === app.kind) look(key)
      })
    },
    async reconcile(key) {
      await orders.listed
      const order = orders.all().get(key)
      if (!order) return undefined
      if (order.metadata.deletionTimestamp) {
        // What is in its namespace goes with it: the API server sees to that.
        await removeOthers(world, live, order, NOTHING)
        if (isHeld(order)) await letGo(world.api, kind, order)
        return undefined
      }
      try {
        return await keep(order)
      } catch (error) {
        if (!isCode(error, 'INVALID_ARGUMENT')) throw error
        await report(world, kind, order, [refused(KeelsonError.from(error).message)])
        return PERIOD_MS
      }
    },
  }
}

/** Until the next look at an app that waits: the longer it does, the more room has what is new. */
export function patienceMs({ metadata, status }: Pick<Order, 'metadata' | 'status'>, now: number) {
  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  const since = Date.parse(ready?.lastTransitionTime ?? metadata.creationTimestamp ?? '')
  return Math.min(LATE_MS, Math.max(SOON_MS, now - since || 0))
}

const NOTHING = { objects: new Map(), waiting: new Map() } as const

function readyFact({ isReady, progress, waiting }: Rendered, missing: string | undefined): Fact {
  const fact = (status: Fact['status'], reason: string, message: string) => ({
    type: 'Ready',
    status,
    reason,
    message,
  })
  if (missing)
    return fact('False', 'OperatorMissing', `the cluster has no ${missing}: install its operator`)
  const [first] = waiting
  if (isReady) return fact('True', 'Ready', progress)
  if (progress !== '') return fact('False', 'Progressing', progress)
  return fact(
    'False',
    'Waiting',
    first ? `${first[0]} waits for ${first[1]}` : 'the app is being created',
  )
}

function spareFacts(spare: readonly Named[]): readonly Fact[] {
  if (spare.length === 0) return []
  const names = spare.map(({ name }) => name).join(', ')
  const message = `no server uses ${names} now; delete unneeded claims with kubectl delete pvc`
  return [{ type: 'DisksSpare', status: 'True', reason: 'Kept', message }]
}

function refused(message: string): Fact {
  return { type: 'Ready', status: 'False', reason: 'Refused', message }
}

/** Fields that change nothing, so that nobody takes them for working. */
function notesOn({ schema }: App, { spec }: Order): readonly Fact[] {
  const notes = [...unknownFields(spec, schema), ...idleFields(spec, schema)]
  if (notes.length === 0) return []
  return [{ type: 'FieldsIgnored', status: 'True', reason: 'NoEffect', message: notes.join('; ') }]
}
