/**
 * Routes pod logs to tenants that run their own monitoring. The bundle's Fluent Bit includes the
 * ConfigMap written here and reloads when it changes. It already sends all logs to the root tenant.
 */
import { CONFIG_MAPS } from '../../api-server/index.ts'
import { ROOT_NAMESPACE } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import type { ConfigMap } from '../settings/index.ts'
import { KIND } from './definition.ts'
import { namespaceOfTenant, resolveTenant, type Tenant, type Tenants } from './hierarchy.ts'

const NAMESPACE = 'cozy-monitoring'
const NAME = 'tenant-log-outputs'
const FILE = 'tenants.conf'
const POLL_MS = 30_000
/** Fluent Bit routes to at most 256 outputs, including the platform's. */
const MAX_OUTPUTS = 240
const STREAM = 'kubernetes_namespace_name,kubernetes_pod_name,kubernetes_container_name,stream'

/** The Fluent Bit output for the pods of a tenant and its descendants. */
export function logOutput(namespace: string): string {
  // The tag ends with the log file's name, POD_NAMESPACE_CONTAINER. None of them can contain "_".
  return `[OUTPUT]
    Name http
    Match_Regex ^kube[.][^_]+_${namespace}(-[^_]+)?_[^_]+$
    Host vlinsert-generic.${namespace}.svc
    Port 9481
    URI /insert/jsonline?_msg_field=log&_time_field=date&_stream_fields=${STREAM}
    Format json_lines
    Json_date_format iso8601
    Compress gzip
    Workers 0
    net.connect_timeout 2
`
}

/** Namespaces of the tenants with their own monitoring, oldest first. */
function receivers(tenants: Tenants): readonly string[] {
  const age = ({ metadata }: Tenant): string => `${metadata.creationTimestamp} ${metadata.uid}`
  return [...tenants.values()]
    .filter((tenant) => tenant.spec.monitoring && resolveTenant(tenant, tenants))
    .toSorted((a, b) => age(a).localeCompare(age(b)))
    .map(namespaceOfTenant)
    .filter((namespace) => namespace !== ROOT_NAMESPACE)
}

/** Creates the controller; its only key is the ConfigMap's. */
export function createLogOutputController({ api, log, objects }: ControllerContext): Controller {
  const tenants = objects<Tenant>(KIND)
  const key = `${NAMESPACE}/${NAME}`
  return {
    name: 'log outputs',
    follow(look) {
      look(key)
      const monitored = new Set<string>()
      tenants.onChange((tenant) => {
        const wasMonitored = monitored.delete(tenant)
        if (tenants.all().get(tenant)?.spec.monitoring) monitored.add(tenant)
        if (monitored.has(tenant) !== wasMonitored) look(key)
      })
    },
    async reconcile() {
      await tenants.listed
      if (!(await api.get(CONFIG_MAPS, `${NAMESPACE}/platform-log-outputs`))) return POLL_MS

      const namespaces = receivers(tenants.all())
      const skipped = namespaces.slice(MAX_OUTPUTS)
      if (skipped.length > 0) {
        log.warn({ skipped }, `only ${MAX_OUTPUTS} tenants get their pod logs`)
      }

      const text = namespaces.slice(0, MAX_OUTPUTS).map(logOutput).join('')
      const current = await api.get<ConfigMap>(CONFIG_MAPS, key)
      if ((current?.data?.[FILE] ?? '') !== text) {
        const metadata = { name: NAME, namespace: NAMESPACE, labels: MANAGED_BY_LABEL }
        await api.apply<ConfigMap>(CONFIG_MAPS, { metadata, data: text ? { [FILE]: text } : {} })
      }

      return POLL_MS
    },
  }
}
