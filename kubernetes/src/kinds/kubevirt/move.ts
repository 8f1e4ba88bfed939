/** Machines that run and go to another host: live, when the coordinator says so. */
import type { VirtualMachine } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { World } from '../world.ts'
import { type Instance, MIGRATIONS, type Migration } from './objects.ts'
import { admits, type Target } from './places.ts'

/** Label by which KubeVirt finds the migrations of a machine. */
const OF_INSTANCE = 'kubevirt.io/vmi-name'
const HOSTNAME = 'kubernetes.io/hostname'

const ENDED = ['Succeeded', 'Failed']

/** What is to be done about the way of a machine. */
export interface Move {
  readonly begin?: Migration
  /** Ways that lead where it does not go any more, and those that have failed. */
  readonly end: readonly Migration[]
  /** Why it does not get there; empty if nothing hinders it. */
  readonly trouble: string
}

/** Plans the way to a node; without a target the machine is to stay where it is. */
export function planMove(
  { metadata, status }: Instance,
  there: readonly Migration[],
  target: Target | undefined,
  now: number,
): Move {
  const { name, namespace } = metadata
  const phaseOf = (one: Migration) => one.status?.phase ?? ''
  const open = there.filter((one) => !ENDED.includes(phaseOf(one)))
  const leadsThere = ({ spec }: Migration) =>
    target !== undefined && spec.addedNodeSelector?.[HOSTNAME] === target.hostname
  const wrong = open.filter((one) => !leadsThere(one))
  if (!target || status?.nodeName === target.node) return { end: wrong, trouble: '' }
  const failed = there.filter((one) => phaseOf(one) === 'Failed' && leadsThere(one))
  if (failed.length > 0)
    return { end: failed, trouble: `migration to ${target.node} failed: ${reasonOf(failed[0]!)}` }
  if (open.length > 0) return { end: wrong, trouble: '' }
  const begin: Migration = {
    metadata: {
      name: `${name}-${now.toString(36)}`,
      ...(namespace && { namespace }),
      labels: { [OF_INSTANCE]: name },
    },
    spec: { vmiName: name, addedNodeSelector: { [HOSTNAME]: target.hostname } },
  }
  return { begin, end: [], trouble: '' }
}

function reasonOf({ status }: Migration): string {
  const told = status?.conditions?.find(({ message }) => message)?.message
  return status?.migrationState?.failureReason || told || 'KubeVirt reported no reason'
}

/** KubeVirt takes a new place over to a running machine within this time, if it ever does. */
const TAKEN_OVER_MS = 30_000

/**
 * Makes the function that follows what the coordinator, or who drains a node, wants of a running
 * machine. It tells what hinders it; a trouble that is told ends the move.
 */
export function createMover({ api, cluster, now }: Pick<World, 'api' | 'cluster' | 'now'>) {
  /** Since when machines wait for KubeVirt to know their new place. */
  const waiting = new Map<string, number>()

  return async (
    { meta, status }: VirtualMachine,
    instance: Instance,
    target: Target | undefined,
  ): Promise<string> => {
    const { name } = meta!
    const { evacuationNodeName, migrationState, nodeName } = instance.status ?? {}
    const isLeaving = evacuationNodeName !== undefined && evacuationNodeName === nodeName
    if (isLeaving && !status!.targetNode)
      try {
        await cluster.api.virtualMachines.moveVirtualMachine({ name })
      } catch (error) {
        return `${nodeName} is being drained: ${KeelsonError.from(error).message}`
      }
    const isMoving = migrationState !== undefined && !migrationState.completed
    if (!target && !isMoving) return ''
    if (target && !admits(instance, target.node)) {
      const since = waiting.get(name) ?? now()
      waiting.set(name, since)
      if (now() - since < TAKEN_OVER_MS) return ''
      waiting.delete(name)
      return (
        `KubeVirt cannot migrate the VM to ${target.node}: set vmRolloutStrategy LiveUpdate in ` +
        'its configuration'
      )
    }
    waiting.delete(name)
    const { namespace } = instance.metadata
    const all = await api.list<Migration>(MIGRATIONS, { ...(namespace && { namespace }) })
    const there = all.filter(({ spec }) => spec.vmiName === instance.metadata.name)
    const { begin, end, trouble } = planMove(instance, there, target, now())
    for (const one of end) await api.remove(MIGRATIONS, one)
    if (begin) await api.create(MIGRATIONS, begin)
    return trouble
  }
}
