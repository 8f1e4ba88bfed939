/** A tenant on the test node, which manages its apps with its own token. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { APP_KIND, APP_NAME } from '@keelson/shared/apps'
import { expect, vi } from 'vitest'
import { type Answer, type Ask, createAsk } from '../../api.ts'
import type { TestNode } from '../../node/index.ts'
import { APPS } from '../../orders.ts'

/** The default tenant's namespace. */
export const NAMESPACE = 'tenant-apps'
/** Path of its core objects. */
export const CORE = coreOf(NAMESPACE)
const GROUP = 'apps.cozystack.io/v1alpha1'

/** The node, and the API as the tenant. */
export interface Tenant {
  readonly node: TestNode
  readonly ask: Ask
  readonly namespace: string
}

/** One app of the tenant. */
export interface TestApp {
  /** Creates the app or merges into its spec, then waits for the state (default: Ready). */
  apply(spec: object, state?: RegExp): Promise<void>
  /** Waits for "Reason: message" of the current generation's Ready condition. */
  reaches(state: RegExp): Promise<void>
  status(): Promise<Answer['body']>
  /** Deletes the app's pods that match a label selector, and waits for their replacements. */
  killPods(selector?: string): Promise<void>
  /** Deletes the app, and waits until its pods, claims, volumes and other objects are gone. */
  remove(): Promise<void>
}

function coreOf(namespace: string): string {
  return `/api/v1/namespaces/${namespace}`
}

/** Like `expect.poll`, which works neither in hooks nor in concurrent suites. */
export function eventually(get: () => Promise<unknown>) {
  const until = (check: (actual: unknown) => void) =>
    vi.waitFor(async () => check(await get()), { interval: 3_000, timeout: 900_000 })

  return {
    toEqual: (value: unknown) => until((actual) => expect(actual).toEqual(value)),
    toMatch: (text: RegExp | string) => until((actual) => expect(actual).toMatch(text)),
  }
}

/** Runs a setup step once for each argument, however many suites need it. */
export function once<T>(setUp: (argument: T) => Promise<void>): (argument: T) => Promise<void> {
  const begun = new Map<T, Promise<void>>()

  return (argument) => {
    if (!begun.has(argument)) begun.set(argument, setUp(argument))
    return begun.get(argument)!
  }
}

/** Creates the tenant, unless it exists. */
export async function createTenant(node: TestNode, name = 'apps'): Promise<Tenant> {
  const namespace = `tenant-${name}`
  const metadata = { name, namespace: 'tenant-root' }
  await eventually(() => node.apply({ apiVersion: GROUP, kind: 'Tenant', metadata })).toEqual(
    undefined,
  )
  await node.kubectl(
    'wait',
    '--for=condition=Ready',
    `tenant/${name}`,
    '-n',
    'tenant-root',
    '--timeout=10m',
  )

  const token = await node.kubectl('create', 'token', namespace, '-n', namespace, '--duration=6h')
  const authority = await readFile(join(node.root, 'etc/kubernetes/ca.crt'), 'utf8')
  return {
    namespace,
    node,
    ask: createAsk({ authority, server: node.server, token: token.trim() }),
  }
}

/** Reads a Secret as the tenant. */
export async function readSecret(
  { ask, namespace }: Tenant,
  name: string,
): Promise<Record<string, string>> {
  const { body, status } = await ask('GET', `${coreOf(namespace)}/secrets/${name}`)
  expect(status, body.message).toBe(200)
  const entries = Object.entries<string>(body.data ?? {})
  return Object.fromEntries(
    entries.map(([key, data]) => [key, Buffer.from(data, 'base64').toString()]),
  )
}

/** Lists core objects of the tenant by label selector. */
export async function list(
  { ask, namespace }: Tenant,
  plural: string,
  selector: string,
): Promise<Answer['body'][]> {
  return (await ask('GET', `${coreOf(namespace)}/${plural}?labelSelector=${selector}`)).body.items
}

/** The claims that have these labels, or that pods with these labels mount. */
async function claimsOf(tenant: Tenant, labels: string): Promise<Answer['body'][]> {
  const claims = await list(tenant, 'persistentvolumeclaims', labels)
  const volumes = (await list(tenant, 'pods', labels)).flatMap(({ spec }) => spec.volumes ?? [])
  const mounted = volumes.map((volume) => volume.persistentVolumeClaim?.claimName)
  const all = await list(tenant, 'persistentvolumeclaims', '')
  return [...claims, ...all.filter(({ metadata }) => mounted.includes(metadata.name))]
}

/** Runs curl in the node's network. */
export function curl({ node }: Tenant, ...args: readonly string[]): Promise<string> {
  return node.run('curl', ['--silent', '--show-error', '--fail', '--max-time', '60', ...args])
}

/** A handle for an app that need not exist yet. */
export function testApp(tenant: () => Tenant, kind: string, name: string): TestApp {
  const { plural } = APPS.find((one) => one.kind === kind)!
  const collection = (): string => `/apis/${GROUP}/namespaces/${tenant().namespace}/${plural}`
  const path = (): string => `${collection()}/${name}`
  const labels = `${APP_KIND}=${kind},${APP_NAME}=${name}`
  const ask: Ask = (...args) => tenant().ask(...args)
  const app: TestApp = {
    async apply(spec, state = /^Ready/) {
      let answer = await ask('PATCH', path(), { spec })
      if (answer.status === 404) {
        answer = await ask('POST', collection(), {
          apiVersion: GROUP,
          kind,
          metadata: { name },
          spec,
        })
      }

      expect(answer.status, answer.body.message).toBeLessThan(300)
      await app.reaches(state)
    },
    async reaches(state) {
      await eventually(async () => {
        const { metadata, status } = (await ask('GET', path())).body
        const [{ message, reason }] = status.conditions
        return status.observedGeneration === metadata.generation ? `${reason}: ${message}` : ''
      }).toMatch(state)
    },
    status: async () => (await ask('GET', path())).body.status,
    async killPods(selector = labels) {
      const find = () => list(tenant(), 'pods', `${labels},${selector}`)
      const victims = (await find()).filter(({ metadata }) => !metadata.deletionTimestamp)
      expect(victims).not.toEqual([])

      for (const { metadata } of victims) {
        await ask(
          'DELETE',
          `${coreOf(metadata.namespace)}/pods/${metadata.name}?gracePeriodSeconds=1`,
        )
      }

      const isReplacement = ({ metadata, status }: Answer['body']) =>
        !metadata.deletionTimestamp &&
        status.containerStatuses?.every(({ ready }: { ready: boolean }) => ready)

      await eventually(async () => (await find()).filter(isReplacement).length).toEqual(
        victims.length,
      )
      await app.reaches(/^Ready/)
    },
    async remove() {
      const claims = await claimsOf(tenant(), labels)
      const { objects = [] } = await app.status()
      expect((await ask('DELETE', path())).status).toBe(200)

      for (const resource of ['pods', 'services', 'persistentvolumeclaims']) {
        await eventually(() => list(tenant(), resource, labels)).toEqual([])
      }

      const kinds = new Set<string>()
      for (const { apiVersion, kind } of objects) {
        if (apiVersion.includes('.')) kinds.add(`${kind}.${apiVersion.split('/')[0]}`)
      }

      const query = [
        'get',
        ['pods', ...kinds].join(),
        '-n',
        tenant().namespace,
        '-l',
        labels,
        '-oname',
      ]

      await eventually(() => tenant().node.kubectl(...query)).toEqual('')

      for (const { spec } of claims.filter((claim) => claim.spec.volumeName)) {
        const volume = `/api/v1/persistentvolumes/${spec.volumeName}`
        await eventually(async () => (await tenant().node.ask('GET', volume)).status).toEqual(404)
      }
    },
  }

  return app
}
