/** Finds the LoadBalancer Services that have no external address. */
import { APP_KIND, APP_NAME } from '@keelson/shared/apps'
import { type KubeObject, SERVICES } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'

interface Service extends KubeObject {
  readonly spec?: { readonly type?: string; readonly externalIPs?: readonly string[] }
  readonly status?: { readonly loadBalancer?: { readonly ingress?: readonly object[] } }
}

/** An app or a VMInstance. */
interface Owner extends KubeObject {
  readonly status?: { readonly [field: string]: unknown }
}

/** The pending Services of the objects of one kind. */
export interface PendingAddresses {
  /** A warning for each pending Service of the object. */
  warningsOf(owner: Owner): Promise<readonly string[]>
  /** Calls with an object's key when one of its Services starts or stops waiting. */
  onChange(listen: (key: string) => void): void
}

/** Watches the Services. `owners` returns the objects of the kind by key. */
export function watchPendingAddresses(
  { objects }: Pick<ControllerContext, 'objects'>,
  kind: string,
  owners: () => ReadonlyMap<string, Owner>,
): PendingAddresses {
  const services = objects<Service>(SERVICES)
  const pending = new Map<string, Service>()
  const listeners: ((key: string) => void)[] = []
  services.onChange((key) => {
    const [before, service] = [pending.get(key), services.all().get(key)]
    if (service && isPending(service)) pending.set(key, service)
    else pending.delete(key)

    const changed = pending.get(key) ?? before
    if (!changed) return

    for (const [ownerKey, owner] of owners()) {
      if (belongsTo(changed, kind, owner)) {
        for (const listen of listeners) listen(ownerKey)
      }
    }
  })

  return {
    async warningsOf(owner) {
      await services.listed
      const own = [...pending.values()].filter((service) => belongsTo(service, kind, owner))
      return own.map(describe).sort()
    },
    onChange: (listen) => void listeners.push(listen),
  }
}

function isPending({ metadata, spec, status }: Service): boolean {
  if (spec?.type !== 'LoadBalancer' || metadata.deletionTimestamp) return false
  return !spec.externalIPs?.length && !status?.loadBalancer?.ingress?.length
}

/** Services that an operator creates have the app's labels, or are listed in its status. */
function belongsTo(service: Service, kind: string, { metadata, status }: Owner): boolean {
  const { labels = {}, name, namespace, ownerReferences = [] } = service.metadata
  if (namespace !== metadata.namespace) return false
  return (
    ownerReferences.some(({ uid }) => uid === metadata.uid) ||
    (labels[APP_KIND] === kind && labels[APP_NAME] === metadata.name) ||
    (Array.isArray(status?.services) && status.services.includes(name))
  )
}

function describe({ metadata }: Service): string {
  return (
    `Service ${metadata.name} has no external address: if this lasts, the load balancer's ` +
    'address pool is missing or exhausted, and a cluster administrator must add addresses'
  )
}
