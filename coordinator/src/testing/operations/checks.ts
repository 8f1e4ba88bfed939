/**
 * Asserts that long-running operations keep data safe and recover under injected faults. The checks
 * are independent of the code under test.
 */
import { contentUidOf, isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { expect } from 'vitest'
import { isOnline } from '../../kinds/index.ts'
import { deriveDesiredState } from '../../nodes/dispatch/index.ts'
import type { StateView } from '../../state/index.ts'
import { isUpToDate } from './agents.ts'
import type { CommandCheck } from './cluster.ts'

function dataReplicas({ status }: Volume): readonly Replica[] {
  return status.replicas.filter((one) => isDiskful(one) && one.phase !== 'Deleting')
}

function healthyReplicas(state: StateView, volume: Volume): readonly Replica[] {
  return dataReplicas(volume).filter((one) => isOnline(state, one.node) && isUpToDate(one))
}

/** An up-to-date replica goes only if a healthy one stays, and a healthy one only if enough do. */
export const keepsData: CommandCheck = (state, { type }) => {
  const volumes = [...state.volumes.values()]

  return () => {
    for (const before of volumes) {
      const after = state.volumes.get(before.meta.name)
      if (
        !after ||
        after === before ||
        after.status.phase === 'Deleting' ||
        after.status.rollback
      ) {
        continue
      }

      if (contentUidOf(after) !== contentUidOf(before)) {
        if (!before.status.migration) continue

        expect(after.status.migration?.copyState, `${type} switches copies`).toBe('Complete')

        // A staging replica leaves after the switch, so it does not count.
        const { isStaged, node: copyingNode } = before.status.migration
        const staying = dataReplicas(after).filter(({ node }) => !isStaged || node !== copyingNode)
        expect(staying.filter(isUpToDate)).toHaveLength(after.spec.replicas)

        continue
      }

      const kept = dataReplicas(after).map(({ node }) => node)

      // A transferred copy is not the volume's data until the move switches over.
      const transferred = before.status.move?.offline && before.status.move.toNode
      for (const { node } of dataReplicas(before).filter(isUpToDate)) {
        if (
          kept.includes(node) ||
          node === transferred ||
          state.nodes.get(node)?.meta.deletionRequestedAt
        ) {
          continue
        }

        // DRBD 8.4 connects two nodes, so a move runs on one replica, and keeps the other's data.
        const isSwap = [before, after].some(({ status: { move, retiredNodes } }) =>
          retiredNodes?.includes(move?.fromNode ?? ''),
        )

        const rejoining = Number(
          isSwap && state.nodes.get(node)?.status.replication?.quorum === false,
        )

        const needed = isOnline(state, node) ? after.spec.replicas - rejoining : 1
        expect(
          healthyReplicas(state, after).length,
          `${type} removes the replica on ${node}`,
        ).toBeGreaterThanOrEqual(needed)
      }
    }
  }
}

/** The storage that each node was to have at each generation. */
const desiredStorage = new WeakMap<StateView, Map<string, string>>()

/** The same, and a node's desired state changes only with its generation. Much slower. */
export const keepsDataAndNotifiesNodes: CommandCheck = (state, command) => {
  const checkData = keepsData(state, command)
  const known = desiredStorage.get(state) ?? new Map<string, string>()
  desiredStorage.set(state, known)

  function checkNodes(): void {
    for (const node of state.nodes.sortedIds()) {
      const { generation, replicas, snapshots } = deriveDesiredState(state, node)
      const key = `${node} ${generation}`
      const storage = JSON.stringify([replicas, snapshots])
      const before = known.get(key) ?? storage
      if (storage !== before) expect(storage, `${command.type} changes ${node}`).toBe(before)

      known.set(key, storage)
    }
  }

  if (known.size === 0) checkNodes()

  return () => {
    checkData()
    checkNodes()
  }
}

/** Waits that only a user or Kubernetes can end. */
const USER_WAITS = /to be detached|to be resumed|pods to leave/

/** Every operation has ended or waits for something irreplaceable, and redundancy is back. */
export function expectRecovered(state: StateView): void {
  const volumes = [...state.volumes.values()].filter(({ status }) => status.phase !== 'Deleting')
  const stranded = volumes.filter((volume) =>
    healthyReplicas(state, volume).every(({ node }) => node === volume.status.discardingNode),
  )

  for (const { kind, waiting } of state.runningOperations()) {
    const label = `${kind} waits for ${waiting?.reason}`
    expect(waiting?.remedy ?? '', label).toContain('keelson ')

    const { node, reason } = waiting!
    if (USER_WAITS.test(reason) && (node === '' || isOnline(state, node))) continue

    // Only the node itself can erase its replicas.
    if (kind === 'TenantDelete' && state.nodes.get(node)?.status.phase === 'Offline') continue

    const hasOnlyData = stranded.some(({ status }) =>
      status.replicas.some((one) => one.node === node && isDiskful(one)),
    )

    expect(hasOnlyData && !isOnline(state, node), label).toBe(true)
  }

  for (const volume of volumes.filter((one) => !stranded.includes(one))) {
    const { meta, spec, status } = volume
    const label = `${meta.name}: ${status.replicas.map((one) => `${one.node} ${one.role} ${one.phase}`)}; ${status.conditions.map(({ message }) => message)}`
    const healthy = healthyReplicas(state, volume)
    const hasFreeNode = state.nodes
      .sortedIds()
      .some((node) => isOnline(state, node) && healthy.every((one) => one.node !== node))
    if (!hasFreeNode && status.phase === 'Degraded') continue

    expect(status.phase, label).toBe('Ready')
    if (!status.move) expect(healthy, label).toHaveLength(spec.replicas)
  }
}
