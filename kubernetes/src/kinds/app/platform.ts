/** The values that all app templates get: cluster settings and the tenant's services. */
import { NAMESPACES } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { readSettings } from '../settings/index.ts'
import { cachedRequest, discoverKinds } from './request-cache.ts'

/** Namespace labels that give the location of its tenant's services, and its DNS domain. */
const SERVICE = 'namespace.cozystack.io/'
/** Group of what collects metrics. */
const METRICS = 'operator.victoriametrics.com/v1beta1'

type Platform = Readonly<Record<string, unknown>>

/** The variable `platform` of templates, for an app in a namespace. */
export async function platformTemplateValues(
  world: ControllerContext,
  namespace: string,
): Promise<Platform> {
  const { api } = world
  const [space, settings, metrics] = await Promise.all([
    cachedRequest(world, `namespace ${namespace}`, () => api.get(NAMESPACES, namespace)),
    cachedRequest(world, 'settings', () => readSettings(api)),
    discoverKinds(world, METRICS),
  ])

  const services = Object.entries(space?.metadata.labels ?? {}).flatMap(([label, value]) =>
    label.startsWith(SERVICE) ? [[label.slice(SERVICE.length), value] as const] : [],
  )

  const { externalIPs, ...plain } = settings
  return {
    ...plain,
    ...(externalIPs && { externalIPs: externalIPs.split(/[\s,]+/).filter(Boolean) }),
    monitoring: metrics.length > 0,
    tenant: Object.fromEntries(services),
  }
}
