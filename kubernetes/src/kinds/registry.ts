/** Creates all the controllers that keelson-kubernetes runs. */

import type { App as ManagedApp } from '@keelson/shared/apps'
import type { Controller } from '../controllers/index.ts'
import {
  APP_POLICIES,
  createAppRestoreController,
  createCustomAppController,
  MANAGED_APPS,
  managedApp,
} from './app/index.ts'
import {
  APPS_GROUP,
  createGroupControllers,
  type GroupKindModule,
  manifestsForKind,
  SDN_GROUP,
} from './apps-group/index.ts'
import type { ControllerContext } from './context.ts'
import { hosts } from './host/index.ts'
import { createInstallController, type InstallManifest } from './installed/index.ts'
import {
  createClaimCleanupController,
  createDualAttachController,
  createKubeVirtController,
  createVmAdoptionController,
  createVmSuspensionController,
  reportKubeVirt,
} from './kubevirt/index.ts'
import {
  createEvictionController,
  createNodeController,
  createOvsOwnerController,
  createReadinessController,
  createVolumeReachController,
} from './node/index.ts'
import {
  comparePersistentVolumes,
  createPersistentVolumeController,
} from './persistent-volume/index.ts'
import { createPodUsageController } from './pod/index.ts'
import { createVolumeGroupController } from './pod/volume-groups.ts'
import { pools } from './pool/index.ts'
import { publishKind } from './published/index.ts'
import { SECURITY_GROUP_MODULE } from './security-group/index.ts'
import {
  createDefaultClassController,
  createStorageClassController,
  createStorageProfileController,
} from './storage-class/index.ts'
import { TENANT_MODULE } from './tenant/index.ts'
import { VIRTUAL_MACHINE_MODULE } from './virtual-machine/index.ts'
import { VM_DISK_MODULE } from './vm-disk/index.ts'
import { createInstanceGuestResolver, VM_INSTANCE_MODULE } from './vm-instance/index.ts'
import { volumes } from './volume/index.ts'

/** Records of the coordinator that are shown as objects. */
const PUBLISHED = [publishKind(hosts), publishKind(pools), publishKind(volumes)]

/** Kinds of the group that Cozystack has, too. */
const APPS: readonly GroupKindModule[] = [
  TENANT_MODULE,
  VM_DISK_MODULE,
  VM_INSTANCE_MODULE,
  VIRTUAL_MACHINE_MODULE,
]

/** The kinds of apps, with those of the catalogue. */
function appKindsOf(catalogue: Iterable<ManagedApp>): readonly GroupKindModule[] {
  return [...APPS, ...[...catalogue].map(managedApp)]
}

/** The admission policies and roles that the layer installs, for checks of its rights. */
export function installedObjects(catalogue: Iterable<ManagedApp>): readonly InstallManifest[] {
  const kinds = [...appKindsOf(catalogue), SECURITY_GROUP_MODULE]
  return [...APP_POLICIES, ...kinds.flatMap(manifestsForKind)]
}

/**
 * All controllers; `version` is the layer's own. The catalogue has apps that can be ordered, and
 * gets those that the cluster's operators add.
 */
export function createAllControllers(
  world: ControllerContext,
  version: string,
  catalogue: Map<string, ManagedApp>,
): readonly Controller[] {
  const apps = appKindsOf(catalogue.values())
  return [
    createInstallController(
      [...PUBLISHED.map(({ definition }) => definition), MANAGED_APPS],
      APP_POLICIES,
      version,
      world,
    ),
    ...PUBLISHED.map(({ controller }) => controller(world)),
    ...createGroupControllers(APPS_GROUP, apps, version, world),
    ...createGroupControllers(SDN_GROUP, [SECURITY_GROUP_MODULE], version, world),
    createCustomAppController(world, version, {
      builtIn: pluralsOf(apps),
      catalogue,
      keptBy: managedApp,
    }),
    createAppRestoreController(world, catalogue),
    createStorageClassController(world),
    createDefaultClassController(world),
    createStorageProfileController(world),
    createNodeController(world),
    createEvictionController(world),
    createOvsOwnerController(world),
    createReadinessController(world),
    createVolumeReachController(world),
    createPodUsageController(world),
    createVolumeGroupController(world),
    createPersistentVolumeController(world),
    comparePersistentVolumes(world),
    createKubeVirtController(world, { VMInstance: createInstanceGuestResolver(world) }),
    createDualAttachController(world),
    reportKubeVirt(world),
    createVmAdoptionController(world),
    createVmSuspensionController(world),
    createClaimCleanupController(world),
  ]
}

/** "tenants", from the definition "tenants.apps.cozystack.io". */
function pluralsOf(apps: readonly GroupKindModule[]): ReadonlySet<string> {
  return new Set(apps.map(({ definition }) => definition.metadata.name.split('.')[0]!))
}
