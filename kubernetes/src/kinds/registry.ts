/** The list of all controllers that the layer runs. */
import type { App as ManagedApp } from '@keelson/shared/apps'
import type { Controller } from '../controllers/index.ts'
import { keepOwnApps, MANAGED_APPS, managedApp } from './app/index.ts'
import { APPS_GROUP, type App, keepApps, SDN_GROUP } from './apps-group/index.ts'
import { hosts } from './host/index.ts'
import { keepInstalled } from './installed/index.ts'
import { adoptMachines, reportKubeVirt, runMachines, sweepClaims } from './kubevirt/index.ts'
import { evictPods, keepNodes, markSwitches } from './node/index.ts'
import { comparePersistentVolumes, keepPersistentVolumes } from './persistent-volume/index.ts'
import { reportPodUse } from './pod/index.ts'
import { pools } from './pool/index.ts'
import { published } from './published/index.ts'
import { SECURITY_GROUPS } from './security-group/index.ts'
import { keepDefaultClass, keepStorageClasses, keepStorageProfiles } from './storage-class/index.ts'
import { TENANTS } from './tenant/index.ts'
import { VIRTUAL_MACHINES } from './virtual-machine/index.ts'
import { DISKS } from './vm-disk/index.ts'
import { guestsOfInstances, INSTANCES } from './vm-instance/index.ts'
import { volumes } from './volume/index.ts'
import type { World } from './world.ts'

/** Records of the coordinator that are shown as objects. */
const PUBLISHED = [published(hosts), published(pools), published(volumes)]

/** Kinds of the group that Cozystack has, too. */
const APPS: readonly App[] = [TENANTS, DISKS, INSTANCES, VIRTUAL_MACHINES]

/**
 * All controllers; `version` is the layer's own. The catalogue has apps that can be ordered, and
 * gets those that the cluster's operators add.
 */
export function controllersOf(
  world: World,
  version: string,
  catalogue: Map<string, ManagedApp>,
): readonly Controller[] {
  const apps = [...APPS, ...[...catalogue.values()].map(managedApp)]
  return [
    keepInstalled([...PUBLISHED.map(({ definition }) => definition), MANAGED_APPS], version, world),
    ...PUBLISHED.map(({ controller }) => controller(world)),
    ...keepApps(APPS_GROUP, apps, version, world),
    ...keepApps(SDN_GROUP, [SECURITY_GROUPS], version, world),
    keepOwnApps(world, version, { builtIn: pluralsOf(apps), catalogue, keptBy: managedApp }),
    keepStorageClasses(world),
    keepDefaultClass(world),
    keepStorageProfiles(world),
    keepNodes(world),
    evictPods(world),
    markSwitches(world),
    reportPodUse(world),
    keepPersistentVolumes(world),
    comparePersistentVolumes(world),
    runMachines(world, { VMInstance: guestsOfInstances(world) }),
    reportKubeVirt(world),
    adoptMachines(world),
    sweepClaims(world),
  ]
}

/** "tenants", from the definition "tenants.apps.cozystack.io". */
function pluralsOf(apps: readonly App[]): ReadonlySet<string> {
  return new Set(apps.map(({ definition }) => definition.metadata.name.split('.')[0]!))
}
