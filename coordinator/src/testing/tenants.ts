/** Creates tenants without limits, for tests that need owners. */
import { parentTenant, ROOT_TENANT } from '@keelson/shared/model'
import type { Command } from '../kinds/index.ts'
import { amountsToResources } from '../state/index.ts'
import { type CommandContext, stampedCommand } from './world.ts'

/** The JSON of a CreateTenant request that names the parent. */
export function tenantRequest(name: string): object {
  return { name, spec: { parent: parentTenant(name), quota: {} } }
}

/** The commands that create the root tenant and these, parents first. */
export function tenantCommands(scene: CommandContext, ...names: string[]): readonly Command[] {
  const root = { name: ROOT_TENANT, uid: scene.stamp(ROOT_TENANT).uid }
  const limits = {
    quota: amountsToResources(new Map()),
    nodeSelector: '',
    allowedStorageClasses: [],
  }

  return [
    stampedCommand(scene, 'MakeTenants', ROOT_TENANT, { tenants: [root] }),
    ...names.map((name) => {
      const spec = { parent: parentTenant(name), ...limits }
      return stampedCommand(scene, 'CreateTenant', name, { name, labels: {}, spec })
    }),
  ]
}
