/** Makes the class in the setting `defaultStorageClass` the default, unless there is another. */
import type { KubeObject } from '../../api-server/index.ts'
import type { Controller } from '../../controllers/index.ts'
import type { ControllerContext } from '../context.ts'
import { readSettings, SETTINGS_POLL_MS } from '../settings/index.ts'
import { STORAGE_CLASS_KIND } from './classes.ts'

const DEFAULT = 'storageclass.kubernetes.io/is-default-class'
/** Distinguishes the layer's default from an administrator's. */
const FROM_SETTINGS = 'keelson.io/default-from-settings'

/** The classes to change, each with whether it becomes the default. */
export function planDefaultClass(
  classes: readonly KubeObject[],
  setting: string | undefined,
): ReadonlyMap<string, boolean> {
  const hasOther = classes.some(
    ({ metadata: { annotations = {} } }) =>
      annotations[DEFAULT] === 'true' && !annotations[FROM_SETTINGS],
  )

  const changes = new Map<string, boolean>()
  for (const { metadata } of classes) {
    const { annotations = {}, name } = metadata
    const isWanted = name === setting && !hasOther
    // An explicit "false" is the administrator's decision too.
    if (isWanted && annotations[DEFAULT] === undefined) changes.set(name, true)
    if (!isWanted && annotations[FROM_SETTINGS]) changes.set(name, false)
  }

  return changes
}

/** Creates the controller, which has a single key. */
export function createDefaultClassController({ api, objects }: ControllerContext): Controller {
  const classes = objects<KubeObject>(STORAGE_CLASS_KIND)
  return {
    name: 'default StorageClass',
    follow(look) {
      look('default')
      classes.onChange(() => look('default'))
    },
    async reconcile() {
      await classes.listed
      const { defaultStorageClass } = await readSettings(api)
      const changes = planDefaultClass([...classes.all().values()], defaultStorageClass)
      for (const [name, isDefault] of changes) {
        const value = isDefault ? 'true' : null
        const annotations = { [DEFAULT]: value, [FROM_SETTINGS]: value }
        await api.patch(STORAGE_CLASS_KIND, name, { metadata: { annotations } })
      }

      return SETTINGS_POLL_MS
    },
  }
}
