/**
 * Installs the kinds of an API group and runs their controllers, unless another server provides the
 * group.
 */
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { type InstallManifest, install } from '../installed/index.ts'
import { CRD_KIND } from '../published/index.ts'
import { type GroupOwnerWatch, watchGroupOwner } from './group-owner.ts'
import { fieldWarnings } from './warnings.ts'

/** A kind of one of the groups, with all that belongs to it. */
export interface GroupKindModule {
  /** Its CustomResourceDefinition. */
  readonly definition: KubeObject
  /** What else has to be there for it, such as roles and policies. */
  readonly objects?: readonly InstallManifest[]
  /** Who keeps its objects. */
  controllers(world: ControllerContext): readonly Controller[]
}

/** The objects to install for a kind. */
export function manifestsForKind({
  definition,
  objects = [],
}: GroupKindModule): readonly InstallManifest[] {
  const [plural = ''] = definition.metadata.name.split('.')
  return [
    { kind: CRD_KIND, object: definition },
    ...objects,
    ...fieldWarnings(plural, [definition]),
  ]
}

/** How often it is looked whether something was taken away. */
const PERIOD_MS = 60_000

/** All controllers for kinds of a group; `version` is the layer's own. */
export function createGroupControllers(
  group: string,
  apps: readonly GroupKindModule[],
  version: string,
  world: ControllerContext,
): readonly Controller[] {
  const serving = watchGroupOwner(world, group)
  return [
    installApps(group, apps, version, world, serving),
    ...apps
      .flatMap(({ controllers }) => controllers(world))
      .map((one) => unlessServed(one, serving)),
  ]
}

/** Its keys are "kind name". */
function installApps(
  group: string,
  apps: readonly GroupKindModule[],
  version: string,
  { api, log, tell }: ControllerContext,
  serving: GroupOwnerWatch,
): Controller {
  const parts = apps.flatMap(manifestsForKind)
  // Without the CRDs, no app can be created.
  const kinds = parts.filter(({ kind }) => kind === CRD_KIND)
  const all = new Map(
    [...kinds, ...parts].map((one) => [`${one.kind.plural} ${one.object.metadata.name}`, one]),
  )

  let isTold = false
  return {
    name: group,
    follow(look) {
      const lookAtAll = () => {
        for (const key of all.keys()) look(key)
      }

      lookAtAll()
      serving.onChange(lookAtAll)
    },
    async reconcile(key) {
      const other = await serving.other()
      if (other && !isTold) {
        const message =
          `${group} is served by ${other.service}: Keelson installs no kinds of this group ` +
          `and changes none of its objects until APIService ${other.object.metadata.name} is gone`

        log.warn(message)
        tell({ object: other.object, type: 'Warning', reason: 'GroupTaken', message })
      }

      isTold = other !== undefined
      if (!other) await install(api, all.get(key)!, version)
      return PERIOD_MS
    },
  }
}

function unlessServed(controller: Controller, serving: GroupOwnerWatch): Controller {
  return {
    ...controller,
    reconcile: async (key) => ((await serving.other()) ? PERIOD_MS : controller.reconcile(key)),
  }
}
