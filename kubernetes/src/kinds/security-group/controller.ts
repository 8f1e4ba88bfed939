/** The controller that turns SecurityGroups into network policies for the cluster's CNI. */
import {
  finalizerNamed,
  type KubeObject,
  keyOf,
  type ObjectKind,
  PODS,
} from '../../api-server/index.ts'
import {
  ancestorNamespaces,
  isTenantNamespace,
  namespaceOf,
  tenantNameOf,
} from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { discoverKinds } from '../app/index.ts'
import {
  APPS_GROUP,
  appKind,
  type ConditionInput,
  updateObjectStatus,
} from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import { createApplier } from '../kubevirt/index.ts'
import { watchPods } from '../pod/index.ts'
import { isManagedByKeelson } from '../published/index.ts'
import { NETWORK_POLICIES, SURROUNDINGS_KEY, watchSurroundings } from '../tenant/index.ts'
import { CILIUM_POLICIES, ciliumPolicies } from './cilium.ts'
import {
  appliedCondition,
  nameTakenCondition,
  noTenantCondition,
  unknownReferencesCondition,
  unsupportedRulesCondition,
} from './conditions.ts'
import { KIND, type SecurityGroup } from './definition.ts'
import { namespaceOfKey } from './members.ts'
import { GROUP_NAME_LABEL, isForeign } from './meta.ts'
import { ciliumOnlyFields, standardNetworkPolicies } from './network-policy.ts'
import {
  canonicalApp,
  enforcedApps,
  memberLabel,
  referencedGroupsAndApps,
  restrictedDirections,
  wantedApps,
} from './rules.ts'
import { createStandIns } from './stand-ins.ts'

/** Keeps a group until its members have lost its labels: without policies they would be closed. */
const { hold, isHeld, letGo } = finalizerNamed('keelson.io/security-group')
/** Pods change every second; their count need not be reported each time. */
const REST_MS = 5_000
/** For members that lose their labels, and for stand-ins to take effect. */
const STEP_MS = 500
/** How often it is looked whether what a group names is there. */
const AGAIN_MS = 15_000
/** How often policies are checked for external changes. */
const PERIOD_MS = 60_000

/** Creates the controller; its keys are those of SecurityGroups. */
export function createSecurityGroupController(world: ControllerContext): Controller {
  const { api, cluster, now, objects } = world
  const groups = objects<SecurityGroup>(KIND)
  const pods = watchPods(world)
  const apply = createApplier(world)
  const surroundings = watchSurroundings(world)
  const standIns = createStandIns(world)
  let lookAtAll = (): void => undefined
  const toldAt = new Map<string, number>()

  const labelled = (kind: ObjectKind, namespace: string, labelSelector: string) =>
    api.list<KubeObject>(kind, { namespace, query: { labelSelector } })

  const membersOf = ({ metadata: { name, namespace = '' } }: SecurityGroup) =>
    labelled(PODS, namespace, Object.keys(memberLabel(name)).join())

  /** Makes its policies, and removes others that it had; says what speaks against it. */
  async function settle(group: SecurityGroup): Promise<ConditionInput | undefined> {
    const { name, namespace = '' } = group.metadata
    const isCilium = (await discoverKinds(world, CILIUM_POLICIES.apiVersion)).some(
      ({ kind }) => kind === CILIUM_POLICIES.kind,
    )

    const ancestors = ancestorNamespaces(namespace)
    const { apiServers, egress } = await surroundings.current()
    const around = { ancestors, apiServers, lan: ancestors.length > 0 ? egress : undefined }

    const policies = isCilium ? ciliumPolicies(group) : standardNetworkPolicies(group, around)
    const kind = isCilium ? CILIUM_POLICIES : NETWORK_POLICIES
    const found = await Promise.all(
      policies.map((one) => api.get<KubeObject>(kind, `${namespace}/${one.metadata.name}`)),
    )

    const isTaken = found.some((seen) => seen && isForeign(seen))
    const wanted = isTaken ? [] : policies
    for (const [index, policy] of wanted.entries()) {
      const seen = found[index]
      // Cozystack's would wait for a controller that is gone.
      if (seen && !isManagedByKeelson(seen) && seen.metadata.finalizers) {
        await api.patch(kind, keyOf(seen), { metadata: { finalizers: null } })
      }

      await (seen ? apply(kind, policy, seen) : api.apply(kind, policy))
    }

    const names = new Set(wanted.map(({ metadata }) => metadata.name))
    for (const one of isCilium ? [CILIUM_POLICIES, NETWORK_POLICIES] : [NETWORK_POLICIES]) {
      for (const policy of await labelled(one, namespace, `${GROUP_NAME_LABEL}=${name}`)) {
        if (one !== kind || !names.has(policy.metadata.name)) await api.remove(one, policy)
      }
    }

    if (isTaken) return nameTakenCondition(name)
    return isCilium || ciliumOnlyFields(group).length === 0
      ? undefined
      : unsupportedRulesCondition(ciliumOnlyFields(group))
  }

  /** What it names and is not there. */
  async function missingFor(group: SecurityGroup): Promise<ConditionInput | undefined> {
    const { namespace = '' } = group.metadata
    const named = referencedGroupsAndApps(group)
    const kinds = await discoverKinds(world, appKind('', '').apiVersion)
    const isThere = await Promise.all(
      named.apps.map(async ({ apiGroup, kind, name }) => {
        if (apiGroup && apiGroup !== APPS_GROUP) return true

        const where = kinds.find((one) => one.kind === kind)
        return where !== undefined && (await api.get(where, `${namespace}/${name}`)) !== undefined
      }),
    )

    const apps = named.apps.filter((_, index) => !isThere[index])
    const others = named.groups.filter((name) => !groups.all().has(`${namespace}/${name}`))
    return apps.length + others.length > 0 ? unknownReferencesCondition(apps, others) : undefined
  }

  const isWalled = ({ metadata: { namespace = '' } }: SecurityGroup) =>
    isTenantNamespace(namespace) && cluster.tenants.all().has(tenantNameOf(namespace))

  async function keep(group: SecurityGroup): Promise<number> {
    const { namespace = '' } = group.metadata
    if (!isWalled(group)) {
      await updateObjectStatus(world, KIND, group, [noTenantCondition(namespace)], NOTHING)
      return AGAIN_MS
    }

    if (await standIns.retire(group)) return STEP_MS
    // Before the policies and the status change, which still hold the apps that leave.
    if (!(await standIns.handOver(group))) return STEP_MS

    const problem = await settle(group)
    const missing = await missingFor(group)
    const members = (await membersOf(group)).length
    const isHeldBack = problem?.type === 'Ready'
    const facts = [isHeldBack ? problem : appliedCondition(group, members), problem, missing]
    const told = [...new Set(facts)].filter((fact) => fact !== undefined)
    const attachments = wantedApps(group).map(canonicalApp)
    const limits = restrictedDirections(group)
    const fields = isHeldBack ? NOTHING : { members, limits, attachments }
    await updateObjectStatus(world, KIND, group, told, fields)
    return isHeldBack || missing ? AGAIN_MS : PERIOD_MS
  }

  async function dispose(group: SecurityGroup): Promise<number | undefined> {
    if (enforcedApps(group).length > 0) {
      // Without a tenant, a stand-in would never take effect.
      const isFree = !isWalled(group) || (await standIns.handOver(group))
      if (isFree) await api.patch(KIND, keyOf(group), { status: { attachments: [] } }, 'status')
      return STEP_MS
    }

    if ((await membersOf(group)).length > 0) return STEP_MS

    await letGo(api, KIND, group)
    return undefined
  }

  return {
    name: KIND.plural,
    follow(look) {
      const lookIn = (namespace: string) => {
        for (const key of groups.all().keys()) {
          if (namespaceOfKey(key) === namespace) look(key)
        }
      }

      lookAtAll = () => {
        for (const key of groups.all().keys()) look(key)
      }

      look(SURROUNDINGS_KEY)
      groups.onChange((key) => {
        // Groups that refer to this one must see its creation or deletion.
        lookIn(namespaceOfKey(key))
        look(key)
      })
      pods.onChange((key) => lookIn(namespaceOfKey(key)))
      cluster.tenants.onChange((name) => lookIn(namespaceOf(name)))
    },
    async reconcile(key) {
      if (key === SURROUNDINGS_KEY) return surroundings.poll(lookAtAll)

      await groups.listed
      const group = groups.all().get(key)
      if (!group) {
        toldAt.delete(key)
        return undefined
      }

      if (group.metadata.deletionTimestamp) return isHeld(group) ? dispose(group) : undefined

      if (!isHeld(group)) {
        // The change brings the key back.
        await hold(api, KIND, group)
        return undefined
      }

      const isKnown = group.status?.observedGeneration === group.metadata.generation
      const restMs = (toldAt.get(key) ?? 0) + REST_MS - now()
      if (isKnown && restMs > 0) return restMs

      toldAt.set(key, now())
      return keep(group)
    },
  }
}

const NOTHING = { members: null, limits: null, attachments: null }
