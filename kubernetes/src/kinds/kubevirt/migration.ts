/** Drives the KubeVirt live migrations that the coordinator requests. */
import type { VirtualMachine } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { ControllerContext } from '../context.ts'
import { isManagedByKeelson, MANAGED_BY_LABEL } from '../published/index.ts'
import { HOSTNAME_LABEL, isMigrationReplaceable } from './foreign-migration.ts'
import { hasEnded, type KubeVirtVmi, MIGRATIONS, type Migration } from './objects.ts'
import { refusalOf } from './refusal.ts'
import { affinityAdmits, type MigrationTarget, type VmNodeMapping } from './vm-nodes.ts'

/** Label by which KubeVirt finds a VM's migrations. */
const OF_INSTANCE = 'kubevirt.io/vmi-name'
/** How long a migration may wait for the ResourceQuota to admit its target pod. */
const QUOTA_WAIT_MS = 120_000

/** The next action for a VM's migration. */
export interface MigrationAction {
  readonly begin?: Migration
  /** Ways that lead where it does not go any more, and those that have failed. */
  readonly end: readonly Migration[]
  /** Why it does not get there; empty if nothing hinders it. */
  readonly problem: string
}

/** Plans the migration to a node. Without a target, the VM stays. */
export function planMigration(
  { metadata, status }: KubeVirtVmi,
  there: readonly Migration[],
  target: MigrationTarget | undefined,
  now: number,
): MigrationAction {
  const { name, namespace } = metadata
  const open = there.filter((one) => !hasEnded(one))
  const leadsThere = (one: Migration) =>
    isManagedByKeelson(one) &&
    target !== undefined &&
    one.spec.addedNodeSelector?.[HOSTNAME_LABEL] === target.hostname

  const wrong = open.filter((one) => isManagedByKeelson(one) && !leadsThere(one))
  if (!target || status?.nodeName === target.node) return { end: wrong, problem: '' }

  const failed = there.filter((one) => leadsThere(one) && failureOf(one, now))
  if (failed.length > 0) {
    const problem = `migration to ${target.node} failed: ${failureOf(failed[0]!, now)}`
    return { end: failed, problem }
  }

  if (open.length > 0) {
    return { end: [...wrong, ...open.filter(isMigrationReplaceable)], problem: '' }
  }

  const begin: Migration = {
    metadata: {
      name: `${name}-${now.toString(36)}`,
      ...(namespace && { namespace }),
      labels: { ...MANAGED_BY_LABEL, [OF_INSTANCE]: name },
    },
    spec: { vmiName: name, addedNodeSelector: { [HOSTNAME_LABEL]: target.hostname } },
  }

  return { begin, end: [], problem: '' }
}

/** Why a migration has failed or is given up; undefined otherwise. */
function failureOf({ metadata, status }: Migration, now: number): string | undefined {
  const { conditions = [], migrationState, phase } = status ?? {}
  if (phase === 'Failed') {
    const told = conditions.find(({ message }) => message)?.message
    return migrationState?.failureReason || told || 'KubeVirt reported no reason'
  }

  const isRejected = conditions.some(({ type }) => type === 'migrationRejectedByResourceQuota')
  const isOverdue = now - Date.parse(metadata.creationTimestamp ?? '') >= QUOTA_WAIT_MS
  if (phase !== 'Pending' || !isRejected || !isOverdue) return undefined
  return `a ResourceQuota in ${metadata.namespace} rejects the VM's second pod; raise the quota or stop other workloads`
}

/** Whether the instance's node is being drained, and KubeVirt leaves the migration to Keelson. */
function isEvicted({ spec, status }: KubeVirtVmi): boolean {
  const isLeaving = status?.nodeName !== undefined && status.evacuationNodeName === status.nodeName
  return isLeaving && !String(spec.evictionStrategy).startsWith('LiveMigrate')
}

/** KubeVirt propagates a new placement to a running VM within this time, if at all. */
const TAKEN_OVER_MS = 30_000
/** How long a drain waits before it retries a migration that KubeVirt has refused. */
const REFUSED_MS = 60_000

/**
 * Returns a function that carries out a migration requested by the coordinator or a node drain.
 * That returns any obstacle; reporting one ends the migration.
 */
export function createMigrationReconciler(
  { api, cluster, now }: Pick<ControllerContext, 'api' | 'cluster' | 'now'>,
  places: Pick<VmNodeMapping, 'hostNamed' | 'target'>,
) {
  /** When each VM began waiting for KubeVirt to pick up its new placement. */
  const waiting = new Map<string, number>()
  const refusals = new Map<string, { readonly message: string; readonly at: number }>()

  /** Creates a migration; returns KubeVirt's refusal, if any. */
  async function start(name: string, migration: Migration): Promise<string> {
    const cause = await api.create(MIGRATIONS, migration).then(() => '', refusalOf)
    const message = cause && `KubeVirt refuses the migration: ${cause}`
    if (message) refusals.set(name, { message, at: now() })
    return message
  }

  /** Asks the coordinator for the move that Kubernetes wants, if any; returns its refusal. */
  async function requestMove(name: string, instance: KubeVirtVmi, there: readonly Migration[]) {
    const foreign = there.find(isMigrationReplaceable)
    if (!foreign && !isEvicted(instance)) {
      refusals.delete(name)
      return ''
    }

    const cause = foreign
      ? `migration ${foreign.metadata.name} is waiting`
      : `${instance.status?.nodeName} is being drained`

    const refusal = refusals.get(name)
    if (refusal && now() - refusal.at < REFUSED_MS) return `${cause}: ${refusal.message}`

    const hostname = foreign?.spec.addedNodeSelector?.[HOSTNAME_LABEL]
    try {
      const toNode = hostname ? places.hostNamed(hostname) : ''
      await cluster.api.virtualMachines.moveVirtualMachine({ name, toNode })
      return ''
    } catch (error) {
      return `${cause}: ${KeelsonError.from(error).message}`
    }
  }

  function awaitAffinity(name: string, { node }: MigrationTarget): string {
    const since = waiting.get(name) ?? now()
    waiting.set(name, since)
    if (now() - since < TAKEN_OVER_MS) return ''

    waiting.delete(name)
    return `KubeVirt cannot migrate the VM to ${node}: restart the VM once, or undo its pending changes and use vmRolloutStrategy LiveUpdate`
  }

  async function migrationsOf({ metadata: { name, namespace } }: KubeVirtVmi) {
    const all = await api.list<Migration>(MIGRATIONS, { ...(namespace && { namespace }) })
    return all.filter(({ spec }) => spec.vmiName === name)
  }

  return async (
    vm: VirtualMachine,
    instance: KubeVirtVmi,
    isMigrating: boolean,
  ): Promise<string> => {
    const { name } = vm.meta!
    const target = places.target(vm)
    if (target && !affinityAdmits(instance, target.node)) return awaitAffinity(name, target)

    waiting.delete(name)

    const there = target || isMigrating ? await migrationsOf(instance) : []
    const { begin, end, problem } = planMigration(instance, there, target, now())
    for (const one of end) await api.remove(MIGRATIONS, one)
    if (begin) return start(name, begin)
    return vm.status!.targetNode ? problem : requestMove(name, instance, there)
  }
}
