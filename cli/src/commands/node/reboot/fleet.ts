/**
 * Observes, drains and restores nodes through the coordinator's API for a rolling reboot, as the
 * `Fleet` interface of `run.ts`.
 */

import {
  type Node,
  NodePhase,
  NodeServiceService,
  OperationServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import type { Clock } from '@keelson/shared/runtime'
import type { Client } from '../../../client/index.ts'
import { requireResponseField } from '../../../resource/index.ts'
import { isRunning, operationPhase } from '../../operation/kind.ts'
import {
  type Health,
  type ReadyVolumes,
  readyVolumes,
  volumesOn,
  watchHealth,
} from '../agent-health.ts'
import {
  formatRebootMarker,
  REBOOT_LABEL,
  type RebootMarker,
  readRebootMarker,
} from './progress-label.ts'
import type { Fleet } from './run.ts'

export interface FleetOptions {
  readonly client: Client
  readonly clock: Clock
  /** Whether nodes are drained first. */
  readonly isDraining: boolean
  /** Whether nodes enter maintenance mode first, except those that were already cordoned. */
  readonly moveVms?: boolean
  /**
   * Reboots a node only if it still has that boot ID. Calls `whyNot` once everything is ready, and
   * returns any reasons instead of rebooting.
   */
  restart(
    node: string,
    bootId: string,
    whyNot: () => Promise<readonly string[]>,
  ): Promise<readonly string[]>
  /** What a rebooted node's operating system still lacks; empty for nothing. */
  pending?(node: string): Promise<string>
}

/** The nodes for `rebootAll`. */
export interface ClusterFleet extends Fleet {
  /** Removes the markers of finished nodes, once no other command needs them. */
  forget(nodes: readonly string[]): Promise<void>
  /** Has a node reboot again, although an interrupted command has rebooted it. */
  repeat(node: string): Promise<void>
}

/** Creates a fleet that tracks the previously ready volumes and the drain operations. */
export function createFleet({
  client,
  clock,
  isDraining,
  moveVms,
  pending,
  restart,
}: FleetOptions): ClusterFleet {
  const { checkReboot } = NodeServiceService
  const drains = new Map<string, string>()
  const volumesBefore = new Map<string, ReadyVolumes>()
  const watches = new Map<string, () => Promise<Health>>()

  async function find(name: string): Promise<{ node: Node; bootId: string; mark?: RebootMarker }> {
    const answer = await client.call(NodeServiceService.getNode, { name })
    const node = requireResponseField(answer.node, `node "${name}"`)
    const bootId = node.status?.bootId ?? ''
    const mark = readRebootMarker(node.meta?.labels ?? {}, bootId, clock.now())
    return { node, bootId, ...(mark && { mark }) }
  }

  async function update(name: string, mark: RebootMarker | undefined, schedulable?: boolean) {
    await client.call(NodeServiceService.updateNode, {
      name,
      schedulable,
      dryRun: false,
      profile: undefined,
      setTaints: [],
      removeTaints: [],
      setLabels: mark ? { [REBOOT_LABEL]: formatRebootMarker(mark) } : {},
      removeLabels: mark ? [] : [REBOOT_LABEL],
    })
  }

  /** Moves that are left; ABORTED when the drain has ended otherwise. */
  async function movesLeft(name: string): Promise<string> {
    const drain = drains.get(name)
    if (!drain) return ''

    const answer = await client.call(OperationServiceService.getOperation, { name: drain })
    const operation = requireResponseField(answer.operation, `operation "${drain}"`)
    const { message, progressPercent } = operation
    if (isRunning(operation)) return `${progressPercent}%: ${message}`
    if (operationPhase(operation) === 'Succeeded') return ''
    throw new KeelsonError('ABORTED', `node/${name} could not be drained`, { details: [message] })
  }

  async function missing(name: string): Promise<string> {
    let watch = watches.get(name)
    if (!watch) {
      // After an interruption the previously ready volumes are unknown, so all must be ready.
      const all = async () =>
        new Map((await volumesOn(client, name)).map(({ meta }) => [meta?.name ?? '', 0]))

      const before = volumesBefore.get(name) ?? (await all())
      watch = watchHealth(client, name, before)
      watches.set(name, watch)
    }

    const { problem } = await watch()
    return (await pending?.(name)) || problem
  }

  return {
    async look(name) {
      const { bootId, mark, node } = await find(name)
      const isOnline = node.status?.phase === NodePhase.NODE_PHASE_ONLINE
      const isWaiting = isOnline && mark !== undefined && mark.duty !== 'done'
      const wait = mark?.bootId === bootId ? movesLeft : missing
      return { bootId, isOnline, mark, pending: isWaiting ? await wait(name) : '' }
    },

    async begin(name) {
      const { bootId, mark, node } = await find(name)
      if (node.status?.phase !== NodePhase.NODE_PHASE_ONLINE) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `node/${name} is not online: bring it back first`,
        )
      }

      const duty = node.spec?.schedulable || mark?.duty === 'uncordon' ? 'uncordon' : 'keep'
      await update(name, { bootId, beganAt: clock.now(), duty }, false)

      const keepReplicas = moveVms && duty === 'uncordon'
      if (!isDraining && !keepReplicas) return

      const request = { name, concurrency: 0, dryRun: false, keepReplicas }
      const { blockers, operation } = await client.call(NodeServiceService.drainNode, request)
      // An operation also reports blockers when it ends, and one may already be running.
      if (operation === '' && blockers.length > 0) {
        throw new KeelsonError(
          'FAILED_PRECONDITION',
          `${blockers.length} resources cannot be moved off ${name}`,
          {
            reason: 'breaks-redundancy',
            details: blockers.map(({ reason, subject }) => `${subject}: ${reason}`),
          },
        )
      }

      drains.set(name, operation)
    },

    async reboot(name) {
      const whyNot = async () => (await client.call(checkReboot, { name })).reasons
      const reasons = await whyNot()
      if (reasons.length > 0) return reasons

      volumesBefore.set(name, await readyVolumes(client, name))

      const { bootId } = await find(name)
      return restart(name, bootId, whyNot)
    },

    async release(name) {
      const { bootId, mark } = await find(name)
      if (!mark) return

      // Ends a drain, too.
      if (mark.duty === 'uncordon') {
        await client.call(NodeServiceService.restoreNode, { name, dryRun: false })
      }

      await update(name, mark.bootId === bootId ? undefined : { ...mark, duty: 'done' })
    },

    async repeat(name) {
      const { bootId, mark } = await find(name)
      if (mark) await update(name, mark.duty === 'done' ? undefined : { ...mark, bootId })
    },

    async forget(nodes) {
      for (const name of nodes) await update(name, undefined)
    },
  }
}
