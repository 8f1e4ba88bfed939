/** Finds the blockers that keep a cascading deletion from starting, or pause it. */
import { isWithin, type ObjectMeta } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import type { Item } from './inventory.ts'

/** A resource that must not be deleted now. Only the remedy may name other owners' resources. */
export interface Blocker {
  readonly problem: string
  readonly remedy: string
  readonly isProtected?: true
}

interface Owned {
  readonly meta: ObjectMeta
}

/**
 * The reasons why a tenant's resources (`items`) cannot be deleted now, at most one per resource.
 * Resources that are already being deleted are skipped. With `force`, being managed by Kubernetes
 * is not an obstacle.
 */
export function blockersOf(
  state: StateView,
  tenant: string,
  items: readonly Item[],
  force: boolean,
): readonly Blocker[] {
  return items
    .filter(({ meta }) => meta.deletionRequestedAt === undefined)
    .flatMap(
      (item) =>
        protectionBlocker(state, item) ??
        (force ? undefined : kubernetesBlocker(item)) ??
        foreignUserBlocker(state, tenant, item) ??
        attachmentBlocker(state, item) ??
        runningBackupBlocker(state, item) ??
        [],
    )
}

/** Blocks a tenant's deletion if the item is a volume or VM with deletion protection. */
function protectionBlocker(state: StateView, { kind, meta, subject }: Item): Blocker | undefined {
  if (kind !== 'volume' && kind !== 'virtualMachine') return undefined
  if (!state.table(kind).get(meta.name)!.spec.deletionProtection) return undefined

  return {
    problem: `${subject} has deletion protection`,
    remedy: `keelson ${kind === 'volume' ? 'volume' : 'vm'} protection disable ${meta.name}`,
    isProtected: true,
  }
}

function kubernetesBlocker({ meta: { kubernetes }, subject }: Item): Blocker | undefined {
  if (!kubernetes) return undefined

  return {
    problem: `${subject} is managed by Kubernetes`,
    remedy: `delete ${kubernetes.kind} "${kubernetes.name}" there, or use --force if that cluster no longer exists`,
  }
}

/**
 * Blocks the deletion of an item that is used by a resource outside the tenant and its descendants.
 */
function foreignUserBlocker(state: StateView, tenant: string, item: Item): Blocker | undefined {
  for (const [noun, users] of Object.entries(usersOf(state, item))) {
    const user = users.find(({ meta }) => !isWithin(meta.tenant ?? '', tenant))
    if (user) {
      return {
        problem: `${item.subject} is used by another owner`,
        remedy: `remove it from ${noun}/${user.meta.name}`,
      }
    }
  }

  return undefined
}

/**
 * The resources that use a volume, security group or network, grouped by the CLI name of their
 * kind, such as "vm" or "router". Empty for items of other kinds.
 */
function usersOf(
  state: StateView,
  { kind, meta: { name } }: Item,
): Readonly<Record<string, readonly Owned[]>> {
  const vms = (names: Iterable<string>): Owned[] =>
    [...names].flatMap((vm) => state.virtualMachines.get(vm) ?? [])
  if (kind === 'volume') return { vm: vms(state.nodeIndex.vmsOf(name)) }

  if (kind === 'securityGroup') {
    return {
      'security-group': [...state.table(kind).values()].filter(({ spec }) =>
        spec.rules.some(({ groups }) => groups.includes(name)),
      ),
    }
  }

  if (kind !== 'network') return {}

  return {
    vm: vms([...state.plugged.of(name).ports.values()].map(({ machine }) => machine)),
    router: [...state.table('router').values()].filter(
      ({ spec, status }) =>
        status.phase !== 'Deleting' &&
        (spec.networks.includes(name) || spec.exit?.network === name),
    ),
    'floating-ip': [...state.table('floatingIp').values()].filter(
      ({ spec }) => spec.network === name,
    ),
  }
}

/**
 * Blocks the deletion of a volume that belongs to no VM but is attached on an online node, because
 * it may be mounted there.
 */
function attachmentBlocker(
  state: StateView,
  { kind, meta: { name }, subject }: Item,
): Blocker | undefined {
  if (kind !== 'volume' || state.nodeIndex.vmsOf(name).size > 0) return undefined

  const { attachments = [] } = state.volumes.get(name)!.status
  if (!attachments.some(({ node }) => isOnline(state, node))) return undefined
  return { problem: `${subject} is attached`, remedy: `keelson volume detach ${name}` }
}

/**
 * Blocks a tenant's deletion while this item is a backup that is still being created. Deleting the
 * backup's source would make it fail, and it may be the tenant's final backup.
 */
function runningBackupBlocker(state: StateView, { kind, subject }: Item): Blocker | undefined {
  const operation = kind === 'dataBackup' && state.runningOperation('BackupCreate', subject)
  if (!operation) return undefined

  return {
    problem: `${subject} is not complete`,
    remedy: `wait for it, or run: keelson operation cancel ${operation.meta.name}`,
  }
}
