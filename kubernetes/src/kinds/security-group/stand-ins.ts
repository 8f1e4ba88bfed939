/**
 * Keeps an app closed when it leaves a group. The group first hands it to a stand-in: a group that
 * the app owns, and that allows nothing in the directions that would otherwise open.
 */
import { isCode } from '@keelson/shared/errors'
import { digestOf, type KubeObject, keyOf, ownerReference } from '../../api-server/index.ts'
import { discoverKinds } from '../app/index.ts'
import { APPS_GROUP, appClosedBy, appKind, CLOSED_APP_LABEL } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import type { Direction } from '../tenant/index.ts'
import { type AppReference, KIND, type SecurityGroup } from './definition.ts'
import { canonicalApp, enforcedApps, includesApp, wantedApps } from './rules.ts'

/** On a stand-in: the UIDs of the groups that its app was still in. They do not open the app. */
const EARLIER_GROUPS = 'keelson.io/earlier-groups'
/** A group's name has at most 63 characters, and this leaves room for a digest. */
const NAME_CHARACTERS = 54

/** The steps that the controller of groups takes for stand-ins. */
export interface StandIns {
  /** Whether the apps that leave a group can go without opening. If not, it makes stand-ins. */
  handOver(group: SecurityGroup): Promise<boolean>
  /** Deletes a stand-in whose app is gone or has joined a group, and says whether it did. */
  retire(group: SecurityGroup): Promise<boolean>
}

/** Reads the same cache of groups as the labels of pods do, so that no pod is open in between. */
export function createStandIns(world: ControllerContext): StandIns {
  const { api } = world
  const groups = world.objects<SecurityGroup>(KIND)

  /** The other groups that are in effect for an app, and will stay so. */
  const othersOf = ({ metadata }: SecurityGroup, app: AppReference) =>
    [...groups.all().values()].filter(
      (one) =>
        one.metadata.namespace === metadata.namespace &&
        one.metadata.uid !== metadata.uid &&
        includesApp(enforcedApps(one), app) &&
        includesApp(wantedApps(one), app),
    )

  /** Undefined for an app that is being deleted: neither it nor its tenant waits for a stand-in. */
  async function find({ metadata }: SecurityGroup, reference: AppReference) {
    const { apiGroup, kind, name } = canonicalApp(reference)
    const kinds = await discoverKinds(world, appKind('', '').apiVersion)
    const where = apiGroup === APPS_GROUP && kinds.find((one) => one.kind === kind)
    const app = where && (await api.get<KubeObject>(where, `${metadata.namespace}/${name}`))
    if (!app || app.metadata.deletionTimestamp) return undefined

    // An app that took the name after the group's deletion was never in the group.
    const { deletionTimestamp: end } = metadata
    return end && app.metadata.creationTimestamp! > end ? undefined : ownerReference(where, app)
  }

  /** False for an ordinary group. */
  async function isObsolete(group: SecurityGroup): Promise<boolean> {
    const app = appClosedBy(group)
    if (!app) return false

    const others = othersOf(group, app).filter((one) => !appClosedBy(one))
    const earlier = earlierGroupsOf(group)
    const hasJoined = uidsOf(others).some((uid) => !earlier.includes(uid))
    if (hasJoined || unrestrictedBy(others, app.directions).length === 0) return true
    return (await find(group, app))?.uid !== app.uid
  }

  async function canLeave(group: SecurityGroup, reference: AppReference): Promise<boolean> {
    const others = othersOf(group, reference)
    const directions = unrestrictedBy(others, group.status?.limits ?? [])
    const app = directions.length > 0 && (await find(group, reference))
    if (!app) return true

    const { generation, namespace = '', uid } = group.metadata
    const stem = `closed-${app.kind.toLowerCase()}-${app.name}`.replaceAll('.', '-')
    const digest = digestOf([uid, generation, app.uid, directions]).slice(0, 8)
    const standIn: SecurityGroup = {
      metadata: {
        name: `${stem.slice(0, NAME_CHARACTERS)}-${digest}`,
        namespace,
        labels: { ...MANAGED_BY_LABEL, [CLOSED_APP_LABEL]: app.uid },
        annotations: { [EARLIER_GROUPS]: uidsOf(others).join() },
        ownerReferences: [app],
      },
      spec: {
        attachments: [{ kind: app.kind, name: app.name }],
        ...Object.fromEntries(directions.map((one) => [one, [{}]])),
      },
    }

    await api.create(KIND, standIn).catch((error) => {
      if (!isCode(error, 'ALREADY_EXISTS')) throw error
    })

    // Once the stand-in is in effect, it is among the others.
    return false
  }

  /** A group that the app has left since counts as new if the app joins it again. */
  async function forgetLeftGroups(group: SecurityGroup, app: AppReference): Promise<void> {
    const [earlier, current] = [earlierGroupsOf(group), uidsOf(othersOf(group, app))]
    const kept = earlier.filter((uid) => current.includes(uid))
    if (kept.length === earlier.length) return

    const annotations = { [EARLIER_GROUPS]: kept.join() }
    await api.patch(KIND, keyOf(group), { metadata: { annotations } })
  }

  return {
    async handOver(group) {
      const leaving = enforcedApps(group).filter((app) => !includesApp(wantedApps(group), app))
      // A stand-in that is deleted while it is needed gets a successor, like any group.
      if (leaving.length === 0 || (await isObsolete(group))) return true
      return (await Promise.all(leaving.map((app) => canLeave(group, app)))).every(Boolean)
    },
    async retire(group) {
      const app = appClosedBy(group)
      if (!app) return false

      const isOver = await isObsolete(group)
      await (isOver ? api.remove(KIND, group) : forgetLeftGroups(group, app))
      return isOver
    },
  }
}

function unrestrictedBy(groups: readonly SecurityGroup[], directions: readonly Direction[]) {
  return directions.filter((one) => !groups.some(({ status }) => status?.limits?.includes(one)))
}

function uidsOf(groups: readonly SecurityGroup[]): readonly string[] {
  return groups.map(({ metadata }) => metadata.uid!)
}

function earlierGroupsOf({ metadata }: SecurityGroup): readonly string[] {
  return (metadata.annotations?.[EARLIER_GROUPS] ?? '').split(',').filter(Boolean)
}
