/**
 * Reconciles Tenant objects: syncs each to the coordinator, provisions its namespace, reports its
 * status and handles its deletion.
 */
import { finalizerNamed, NAMESPACES } from '../../api-server/index.ts'
import {
  isTenantNamespace,
  namespaceOf,
  onSuspensionChange,
  ROOT_NAMESPACE,
  suspensionsOf,
  tenantNameOf,
  tenantObjectKey,
} from '../../cluster/index.ts'
import type { Controller } from '../../controllers/index.ts'
import { updateObjectStatus } from '../apps-group/index.ts'
import type { ControllerContext } from '../context.ts'
import {
  deletionBlockedCondition,
  domainTakenCondition,
  ignoredFieldNotes,
  missingParentCondition,
  READY_CONDITION,
  refusalCondition,
  suspendedCondition,
} from './conditions.ts'
import { KIND } from './definition.ts'
import { watchGroupLimits } from './group-limits.ts'
import { findDomainConflict, namespaceOfTenant, resolveTenant, type Tenant } from './hierarchy.ts'
import { tenantLabel } from './namespace.ts'
import { createTenantProvisioner } from './provision.ts'
import { isReadOnly } from './publish.ts'
import type { GrantQuota } from './quota.ts'
import { isRecordManagedBy, syncTenantRecord } from './record.ts'
import { advanceTenantDeletion } from './remove.ts'
import { toObjectSpec } from './spec.ts'
import { SURROUNDINGS_KEY, watchSurroundings } from './surroundings.ts'

/** Keeps the object until what it stands for is gone. */
const { hold, isHeld, letGo } = finalizerNamed('keelson.io/tenant')
/** For what others have to do first. */
const SOON_MS = 5_000
/** For the next step of taking it away. */
const STEP_MS = 1_000

/** Creates the controller; its keys are those of Tenants. */
export function createTenantController(world: ControllerContext, grant: GrantQuota): Controller {
  const { api, cluster, objects } = world
  const tenants = objects<Tenant>(KIND)
  const settler = createTenantProvisioner(world, grant)
  const surroundings = watchSurroundings(world)
  const groupLimits = watchGroupLimits(world)
  let look: (key: string) => void = () => undefined

  function lookAtAll(): void {
    for (const key of tenants.all().keys()) look(key)
  }

  async function keep(tenant: Tenant): Promise<number> {
    const seat = resolveTenant(tenant, tenants.all())
    if (!seat) {
      await updateObjectStatus(world, KIND, tenant, [missingParentCondition(tenant)])
      return SOON_MS
    }

    const { namespace } = seat
    const clash = findDomainConflict(tenant, seat, tenants.all())
    const host = clash ? '' : seat.host

    const lookBelow = () => {
      for (const key of tenants.all().keys()) {
        if (key.startsWith(`${namespace}/`)) look(key)
      }
    }

    const refusal = isReadOnly(tenant)
      ? undefined
      : await refusalCondition(syncTenantRecord(cluster, tenant))

    const record = cluster.tenants.all().get(tenantNameOf(namespace))

    // A change that is refused to a tenant takes nothing away from it.
    const isThere = !refusal || (record !== undefined && isRecordManagedBy(record, tenant))

    const [suspension] = suspensionsOf(cluster, namespace)
    const resolved = {
      ...seat,
      host,
      suspendedFrom: suspension && namespaceOf(suspension.tenant),
      surroundings: await surroundings.current(),
      groupLimits: await groupLimits.in(namespace),
    }

    const problem = isThere ? await settler.settle(resolved, lookBelow) : undefined

    const taken = clash && domainTakenCondition(seat.host, clash)
    const facts = [refusal ?? problem ?? taken ?? READY_CONDITION, ...ignoredFieldNotes(tenant)]
    if (suspension) facts.push(suspendedCondition(suspension))

    await updateObjectStatus(world, KIND, tenant, facts, { namespace, host })
    return refusal || problem || taken ? SOON_MS : settler.dueMs(namespace)
  }

  /** The tenant at the top is there from the start, with what the coordinator says of it. */
  async function makeRoot(): Promise<number | undefined> {
    const record = cluster.tenants.all().get(tenantNameOf(ROOT_NAMESPACE))
    if (!record) return STEP_MS

    const [namespace = '', name = ''] = tenantObjectKey(ROOT_NAMESPACE).split('/')
    const labels = { [tenantLabel(ROOT_NAMESPACE)]: '' }
    await api.apply(NAMESPACES, { metadata: { name: namespace, labels } })
    await api.create(KIND, { metadata: { name, namespace }, spec: toObjectSpec(record.spec!) })
    return undefined
  }

  return {
    name: KIND.plural,
    follow(lookAt) {
      look = lookAt
      look(tenantObjectKey(ROOT_NAMESPACE))
      look(SURROUNDINGS_KEY)
      onSuspensionChange(cluster, lookAtAll)
      groupLimits.onChange((namespace) => {
        if (isTenantNamespace(namespace)) look(tenantObjectKey(namespace))
      })
      tenants.onChange((key) => {
        look(key)
        const parent = tenantObjectKey(key.split('/')[0]!)
        if (tenants.all().get(parent)?.metadata.deletionTimestamp) look(parent)
      })
    },
    async reconcile(key) {
      if (key === SURROUNDINGS_KEY) return surroundings.poll(lookAtAll)

      await tenants.listed
      const tenant = tenants.all().get(key)
      if (!tenant) return key === tenantObjectKey(ROOT_NAMESPACE) ? makeRoot() : undefined

      if (!tenant.metadata.deletionTimestamp) {
        if (isHeld(tenant) || isReadOnly(tenant)) return keep(tenant)

        // The change brings the key back.
        await hold(api, KIND, tenant)
        return undefined
      }

      if (!isHeld(tenant)) return undefined

      // What only shows a tenant takes nothing with it.
      const waited = isReadOnly(tenant)
        ? undefined
        : await advanceTenantDeletion(world, tenant, tenants.all())
      if (waited !== undefined) {
        await updateObjectStatus(world, KIND, tenant, [deletionBlockedCondition(waited)])
        return STEP_MS
      }

      settler.forget(namespaceOfTenant(tenant))
      await letGo(api, KIND, tenant)
      return undefined
    },
  }
}
