/** The rendered objects of all managed apps, for validation. */
import { readdirSync, readFileSync } from 'node:fs'
import { type App, type AppObject, loadApp } from '@keelson/shared/apps'
import { parseAllDocuments } from 'yaml'

/** An order of an app, as its users write it. */
export interface Order {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string; readonly namespace?: string }
  readonly spec?: Readonly<Record<string, unknown>>
}

/** An object, and whose it is: "Postgres old". */
export interface Made {
  readonly by: string
  readonly object: AppObject
}

/** Namespace of all orders. */
export const SPACE = 'tenant-shop'

/** A cluster where the tenant runs every service itself, and one where there is none. */
const PLATFORMS = [
  {
    clusterDomain: 'cluster.example',
    externalIPs: ['192.0.2.1'],
    monitoring: true,
    tenants: ['tenant-root', SPACE],
    tenant: {
      etcd: SPACE,
      ingress: SPACE,
      monitoring: SPACE,
      seaweedfs: SPACE,
      host: 'shop.example.org',
    },
  },
  {},
]

/** What others would have made already, by the names of the apps' files. */
const LIVE = {
  earlierGrants: {},
  'group-md0': { status: { readyReplicas: 1 } },
  kubeconfig: { metadata: { name: 'kubernetes-a-admin-kubeconfig' } },
  operatorCa: { data: { 'ca.crt': 'Q0E=' } },
  certificate: { data: { 'ca.crt': 'Q0E=' } },
  service: { status: { loadBalancer: { ingress: [{ ip: '192.0.2.9' }] } } },
}

/** Orders as Cozystack's users have them, and the example of each app. */
export function ordersOf(apps: readonly App[]): readonly Order[] {
  const text = readFileSync(new URL('orders.yaml', import.meta.url), 'utf8')
  const examples = apps.map(({ example, kind }) => ({
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind,
    spec: example,
    metadata: { name: 'example' },
  }))

  return [...examples, ...parseAllDocuments(text).map((one) => one.toJS() as Order)]
}

const DIRECTORY = new URL('../../bundles/apps/', import.meta.url)
/** The built-in apps. */
export const APPS: readonly App[] = readdirSync(DIRECTORY).map((file) =>
  loadApp(readFileSync(new URL(file, DIRECTORY), 'utf8'), file),
)

/** Generated once, so that equal specs give equal objects. */
const passwords = new Map<App, Readonly<Record<string, string>>>()

/** The objects of one app with a removed user, including the Secret that stores its passwords. */
export function objectsOf(
  app: App,
  name: string,
  spec: App['example'],
  platform: App['example'] = PLATFORMS[0]!,
): readonly AppObject[] {
  const stored = passwords.get(app) ?? { removed: 'secret' }
  const instance = { name, namespace: SPACE, platform, spec, passwords: stored }
  const read = Object.keys(app.reads({ ...instance, live: {} }))
  const types = read.filter((id) => id.startsWith('type-'))
  const type = { spec: { cpu: { guest: 2 }, memory: { guest: '4Gi' } } }
  const live = { ...LIVE, ...Object.fromEntries(types.map((id) => [id, type])) }
  const rendered = app.render({ ...instance, live })
  if (!passwords.has(app)) passwords.set(app, rendered.passwords)

  const metadata = { name: `${app.prefix}${name}.passwords` }
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata, stringData: rendered.passwords }
  return [...rendered.objects.values(), secret]
}

/** All objects that the apps of `bundles/apps` become. */
export function everything(): readonly Made[] {
  return ordersOf(APPS).flatMap(({ kind, metadata: { name }, spec = {} }) => {
    const app = APPS.find((one) => one.kind === kind)!
    const objects = PLATFORMS.flatMap((platform) => objectsOf(app, name, spec, platform))
    return objects.map((object) => ({ by: `${kind} ${name}`, object }))
  })
}
