/** Everything that managed apps become, for whoever judges it. */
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

/** All objects that the apps of `bundles/apps` become. */
export function everything(): readonly Made[] {
  const directory = new URL('../../bundles/apps/', import.meta.url)
  const apps = readdirSync(directory).map((file) =>
    loadApp(readFileSync(new URL(file, directory), 'utf8'), file),
  )
  return ordersOf(apps).flatMap(({ kind, metadata, spec = {} }) => {
    const app = apps.find((one) => one.kind === kind)!
    const instance = { name: metadata.name, namespace: SPACE, spec, passwords: {} }
    return PLATFORMS.flatMap((platform) => {
      const read = Object.keys(app.reads({ ...instance, platform, live: {} }))
      const types = read.filter((id) => id.startsWith('type-'))
      const type = { spec: { cpu: { guest: 2 }, memory: { guest: '4Gi' } } }
      const live = { ...LIVE, ...Object.fromEntries(types.map((id) => [id, type])) }
      const { objects } = app.render({ ...instance, platform, live })
      return [...objects.values()].map((object) => ({ by: `${kind} ${metadata.name}`, object }))
    })
  })
}
