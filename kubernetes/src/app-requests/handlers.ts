/**
 * Carries out the managed-app requests that the coordinator forwards, through the Kubernetes API.
 * This process has more privileges than the caller, so it checks names, kinds and tenants again,
 * whatever the coordinator has checked.
 */
import { AppKind, type GetAppRequest } from '@keelson/shared/api'
import type { App as ManagedApp } from '@keelson/shared/apps'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { checkName, isWithin } from '@keelson/shared/model'
import { sleep, systemClock } from '@keelson/shared/runtime'
import {
  type KubeObject,
  type ObjectKind,
  SECRETS,
  SERVICES,
  type WriteOptions,
} from '../api-server/index.ts'
import { tenantOf } from '../cluster/index.ts'
import { appKind, type ControllerContext, isForTenants } from '../kinds/index.ts'
import { readFluxComponents } from './components.ts'
import { issueKubeconfig } from './kubeconfig.ts'
import { type AppResource, presentAppDetails, presentAppSummary, type Service } from './present.ts'
import type { AppRequestHandlers } from './stream.ts'

/** What is in one message of a list. */
const PAGE = 500
/** A kind whose objects were not listed within this time is not served. */
const LISTING_MS = 5_000
const LONGEST_NAME = 253
/** The user who creates an app does not care which policy warned. */
const POLICY = /^Validation failed for ValidatingAdmissionPolicy '[^']*' with binding '[^']*': /

type Named = Pick<GetAppRequest, 'kind' | 'name' | 'namespace'>

/** An order that is there, or is to be. */
interface Place {
  readonly app: ManagedApp
  readonly kind: ObjectKind
  /** "tenant-shop/db". */
  readonly key: string
}

/** Handlers for the apps of a catalogue. */
export function createAppRequestHandlers(
  world: Pick<ControllerContext, 'api' | 'objects'>,
  catalogue: ReadonlyMap<string, ManagedApp>,
): AppRequestHandlers {
  const { api } = world

  function appCalled(name: string): ManagedApp {
    for (const app of catalogue.values()) {
      if (app.kind === name) return app
    }

    throw new KeelsonError('NOT_FOUND', `unknown app kind "${name}"`, {
      details: [`kinds are ${[...catalogue.values()].map(({ kind }) => kind).join(', ')}`],
    })
  }

  function placeOf({ kind, name, namespace }: Named, tenant: string): Place {
    const app = appCalled(kind)
    checkName('namespace', namespace)
    if (name.length > LONGEST_NAME) throw tooLong(name)

    for (const part of name.split('.')) checkName('app', part)
    if (!isWithin(tenantOf(namespace), tenant)) throw missing(kind, `${namespace}/${name}`)
    return { app, kind: appKind(app.kind, app.plural), key: `${namespace}/${name}` }
  }

  /** Admins of tenants order what their role in Kubernetes lets them. */
  function placeToChange(request: Named, tenant: string): Place {
    const place = placeOf(request, tenant)
    if (tenant !== '' && !isForTenants(place.app.plural)) {
      throw new KeelsonError(
        'PERMISSION_DENIED',
        `only cluster administrators can create or delete ${request.kind} apps`,
      )
    }

    return place
  }

  async function orderAt({ app, key, kind }: Place): Promise<AppResource> {
    const order = await api.get<AppResource>(kind, key)
    if (order) return order

    await checkServed(kind)
    throw missing(app.kind, key)
  }

  /** What is not there may be there all the same, where its kind is not known yet. */
  async function checkServed({ apiVersion, plural }: ObjectKind): Promise<void> {
    const kinds = await api.kindsIn(apiVersion)
    if (!kinds.some((one) => one.plural === plural)) throw notServed([plural])
  }

  async function write(
    { kind }: Place,
    order: AppResource,
    trial: WriteOptions,
  ): Promise<AppResource> {
    try {
      return await api.write(kind, order, trial)
    } catch (error) {
      if (isCode(error, 'NOT_FOUND')) await checkServed(kind)
      throw error
    }
  }

  async function shown({ app }: Place, order: AppResource) {
    const { namespace = '' } = order.metadata
    const services = await Promise.all(
      (order.status?.services ?? []).map((name) =>
        api.get<Service>(SERVICES, `${namespace}/${name}`),
      ),
    )

    return presentAppDetails(
      app,
      order,
      services.filter((one) => one !== undefined),
    )
  }

  /** All orders by "tenant-shop/Postgres/db". */
  async function allOrders(): Promise<ReadonlyMap<string, readonly [ManagedApp, AppResource]>> {
    const lists = [...catalogue.values()].map((app) => ({
      app,
      there: world.objects<AppResource>(appKind(app.kind, app.plural)),
    }))

    await allListed(lists.map(({ app, there }) => [app.plural, there.listed]))
    const orders = lists.flatMap(({ app, there }) =>
      [...there.all().values()].map((order) => {
        const { name, namespace } = order.metadata
        return [`${namespace}/${app.kind}/${name}`, [app, order]] as const
      }),
    )

    return new Map(orders)
  }

  return {
    async listAppKinds() {
      const kinds = [...catalogue.values()].map(kindMessage)
      return { appKinds: kinds.sort((a, b) => (a.kind < b.kind ? -1 : 1)) }
    },
    async getAppKind({ kind }) {
      const app = appCalled(kind)
      const [schema, example] = [JSON.stringify(app.schema), JSON.stringify(app.example)]
      return { appKind: { ...kindMessage(app), schema, example } }
    },
    async listApps({ pageToken }, tenant) {
      const orders = await allOrders()
      const keys = [...orders.keys()]
        .filter((key) => key > pageToken && isWithin(tenantOf(key.split('/')[0]!), tenant))
        .sort()

      const page = keys.slice(0, PAGE)
      return {
        apps: page.map((key) => presentAppSummary(...orders.get(key)!)),
        nextPageToken: keys.length > PAGE ? page.at(-1)! : '',
        totalSize: undefined,
      }
    },
    async getApp({ withSpec, ...named }, tenant) {
      const place = placeOf(named, tenant)
      const order = await orderAt(place)
      const spec = withSpec ? JSON.stringify(order.spec ?? {}) : ''
      return { app: { ...(await shown(place, order)), spec } }
    },
    async applyApp({ dryRun, expectedGeneration, expectedUid, spec: text, ...named }, tenant) {
      const place = placeToChange(named, tenant)
      const { name, namespace } = named
      const warnings: string[] = []
      const spec = specIn(text)
      const before = expectedGeneration === 0n ? undefined : await orderAt(place)
      if (before) requireUid(before, expectedUid)

      if (before && BigInt(before.metadata.generation ?? 0) !== expectedGeneration) {
        throw new KeelsonError('ABORTED', `${named.kind} ${name} was modified concurrently`, {
          reason: 'generation-mismatch',
          details: ['read it again and retry the change'],
        })
      }

      const order: AppResource = before
        ? { ...before, spec }
        : { metadata: { name, namespace }, spec }

      const onWarning = (text: string) => void warnings.push(text.replace(POLICY, ''))
      const trial = { isDry: dryRun, onWarning }
      return { app: await shown(place, await write(place, order, trial)), warnings }
    },
    async deleteApp({ dryRun, expectedUid, ...named }, tenant) {
      const place = placeToChange(named, tenant)
      const order = await orderAt(place)
      requireUid(order, expectedUid)
      await api.remove(place.kind, order, { isDry: dryRun })
      return { app: await shown(place, order) }
    },
    async getAppSecret({ secret, ...named }, tenant) {
      const { status } = await orderAt(placeOf(named, tenant))
      if (!status?.secrets?.includes(secret)) {
        throw new KeelsonError('NOT_FOUND', `${named.kind} ${named.name} has no Secret "${secret}"`)
      }

      const found = await api.get<Secret>(SECRETS, `${named.namespace}/${secret}`)
      if (!found) throw new KeelsonError('NOT_FOUND', `Secret "${secret}" has not been created yet`)

      const entries = Object.entries(found.data ?? {}).sort(([a], [b]) => (a < b ? -1 : 1))
      return { entries: entries.map(([key, value]) => ({ key, value: textIn(value) })) }
    },
    createKubeconfig: (request, tenant) => issueKubeconfig(api, request, tenant),
    async listBundleComponents(_, tenant) {
      if (tenant !== '') {
        throw new KeelsonError('PERMISSION_DENIED', 'bundles require a cluster-wide token')
      }

      return { components: await readFluxComponents(world) }
    },
  }
}

type Secret = KubeObject & { readonly data?: Readonly<Record<string, string>> }

function kindMessage({ description, kind, plural }: ManagedApp): AppKind {
  return AppKind.fromPartial({ kind, description, forTenants: isForTenants(plural) })
}

function missing(kind: string, key: string): KeelsonError {
  return new KeelsonError('NOT_FOUND', `there is no ${kind} ${key}`)
}

function tooLong(name: string): KeelsonError {
  return new KeelsonError(
    'INVALID_ARGUMENT',
    `the name has ${name.length} characters, at most ${LONGEST_NAME} are possible`,
  )
}

/** Parses the fields that the user wrote as JSON. */
function specIn(text: string): Readonly<Record<string, unknown>> {
  let spec: unknown
  try {
    spec = JSON.parse(text || '{}')
  } catch (error) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `spec is not valid JSON: ${(error as Error).message}`,
    )
  }

  if (typeof spec === 'object' && spec !== null && !Array.isArray(spec)) return { ...spec }
  throw new KeelsonError('INVALID_ARGUMENT', 'spec must be a JSON object')
}

/** A value of a Secret as text; what is none stays in base64. */
function textIn(value: string): string {
  try {
    return new TextDecoder('utf-8', { fatal: true }).decode(Buffer.from(value, 'base64'))
  } catch {
    return value
  }
}

/** A list without some of the apps would be taken for the whole. */
async function allListed(lists: readonly (readonly [string, Promise<void>])[]): Promise<void> {
  const left = new Set(lists.map(([plural]) => plural))
  const all = Promise.all(lists.map(([plural, listed]) => listed.then(() => left.delete(plural))))
  const late = sleep(systemClock, LISTING_MS)
  await Promise.race([all, late])
  if (left.size === 0) return
  throw notServed([...left])
}

function notServed(plurals: readonly string[]): KeelsonError {
  return new KeelsonError(
    'UNAVAILABLE',
    `the CRDs for ${plurals.join(', ')} are not installed yet`,
    {
      details: ['the Kubernetes layer installs them at startup: try again in a minute'],
    },
  )
}

/** The write that follows names the UID too, so the API server refuses a later replacement. */
function requireUid({ metadata: { name, uid } }: AppResource, expected: string | undefined): void {
  if (!expected || expected === uid) return

  throw new KeelsonError(
    'FAILED_PRECONDITION',
    `app "${name}" is not the expected resource: its UID is ${uid}`,
    { reason: 'uid-mismatch', details: ['the name now belongs to another resource'] },
  )
}
