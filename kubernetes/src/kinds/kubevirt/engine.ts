/** Detects whether KubeVirt is installed, and watches its VMs. */
import { recordName, VM_NAME_LABEL } from '../../cluster/index.ts'
import type { Mirror } from '../../mirror/index.ts'
import type { ControllerContext } from '../context.ts'
import { CRD_KIND } from '../published/index.ts'
import {
  hasEnded,
  INSTANCES,
  type KubeVirtVm,
  type KubeVirtVmi,
  MIGRATIONS,
  type Migration,
  VIRTUAL_MACHINES,
} from './objects.ts'

/** VMs of KubeVirt, by "namespace/name". */
export interface KubeVirtMirrors {
  readonly machines: Mirror<KubeVirtVm>
  readonly instances: Mirror<KubeVirtVmi>
  /** Whether an instance has a migration that has not ended. */
  hasOpenMigration(key: string): boolean
}

/** How long what was found out counts. */
const FRESH_MS = 30_000

/** Finds out whether the definition of a kind is installed; asks again after a while. */
export function isInstalled(
  { api, now }: Pick<ControllerContext, 'api' | 'now'>,
  definition: string,
) {
  let isThere = false
  let askedAt = Number.NEGATIVE_INFINITY

  return async (): Promise<boolean> => {
    if (now() - askedAt < FRESH_MS) return isThere

    isThere = (await api.get(CRD_KIND, definition)) !== undefined
    askedAt = now()
    return isThere
  }
}

/** Called for each changed object, with its key and its VM's name in Keelson. */
type Listener = (key: string, vm: string) => void

/** Starts watching once KubeVirt is installed, because a watch on a missing kind fails forever. */
export function watchKubeVirt(world: ControllerContext) {
  const isThere = isInstalled(world, `${VIRTUAL_MACHINES.plural}.kubevirt.io`)
  let engine: KubeVirtMirrors | undefined
  let listen: Listener = () => undefined

  /** VM names by object key, because an object is already gone when its deletion is reported. */
  const names = new Map<string, string>()

  /** Keys of instances, by the keys of their open migrations. */
  const open = new Map<string, string>()

  function notify(key: string): void {
    const [namespace = '', object = ''] = key.split('/')
    listen(key, names.get(key) ?? recordName(VIRTUAL_MACHINES.kind, namespace, object))
  }

  function watch({ instances, machines }: KubeVirtMirrors): void {
    for (const mirror of [machines, instances] as const) {
      mirror.onChange((key) => {
        const name = mirror.all().get(key)?.metadata.labels?.[VM_NAME_LABEL]
        if (name) names.set(key, name)

        notify(key)
      })
    }
  }

  function watchMigrations(migrations: Mirror<Migration>): void {
    migrations.onChange((key) => {
      const migration = migrations.all().get(key)
      const before = open.get(key)
      if (!migration || hasEnded(migration)) open.delete(key)
      else open.set(key, `${migration.metadata.namespace}/${migration.spec.vmiName}`)

      const instance = open.get(key) ?? before
      if (instance) notify(instance)
    })
  }

  return {
    follow(listener: Listener): void {
      listen = listener
    },
    /** Undefined if the cluster has no KubeVirt. */
    async find(): Promise<KubeVirtMirrors | undefined> {
      if (!(await isThere())) return undefined

      if (!engine) {
        const machines = world.objects<KubeVirtVm>(VIRTUAL_MACHINES)
        const hasOpenMigration = (key: string) => [...open.values()].includes(key)
        engine = { hasOpenMigration, machines, instances: world.objects<KubeVirtVmi>(INSTANCES) }
        watch(engine)
        watchMigrations(world.objects<Migration>(MIGRATIONS))
      }

      await Promise.all([engine.machines.listed, engine.instances.listed])
      return engine
    },
  }
}
