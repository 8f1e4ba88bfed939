/** Gives the root tenant the domain in the setting `rootHost`, unless it has one of its own. */
import { ROOT_NAMESPACE, tenantObjectKey } from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { readSettings, SETTINGS_POLL_MS } from '../settings/index.ts'
import { KIND } from './definition.ts'
import type { Tenant } from './hierarchy.ts'

/** The DNS domain last copied from the settings. Any other value is the administrator's. */
const FROM_SETTINGS = 'keelson.io/host-from-settings'

/** Creates the controller; its only key is the root Tenant's. */
export function createRootDomainController({ api, objects }: ControllerContext): Controller {
  const tenants = objects<Tenant>(KIND)
  return {
    name: 'root host',
    follow(look) {
      look(tenantObjectKey(ROOT_NAMESPACE))
      tenants.onChange((key) => {
        if (key === tenantObjectKey(ROOT_NAMESPACE)) look(key)
      })
    },
    async reconcile(key) {
      const { rootHost } = await readSettings(api)
      const root = tenants.all().get(key)
      if (!root || !rootHost || root.spec.host === rootHost) return SETTINGS_POLL_MS

      const { annotations, resourceVersion } = root.metadata
      if (!root.spec.host || root.spec.host === annotations?.[FROM_SETTINGS]) {
        await api.patch(KIND, key, {
          metadata: { resourceVersion, annotations: { [FROM_SETTINGS]: rootHost } },
          spec: { host: rootHost },
        })
      }

      return SETTINGS_POLL_MS
    },
  }
}
