/** What must be true of a world that was mended and left alone for a while. */

import { isDeepStrictEqual } from 'node:util'
import { failureTolerance } from '@keelson/coordinator/kinds'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import { checkInvariants, type StateView } from '@keelson/coordinator/state'
import {
  contentUidOf,
  isDiskful,
  isHidden,
  isImageCopy,
  type Snapshot,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { isSameContent } from './copies.ts'
import type { Loss } from './faults.ts'
import type { Expectation, Expectations } from './request.ts'
import type { World } from './world.ts'

/** Everything that is not as it must be. */
export function checkWorld(world: World, expectations: Expectations): string[] {
  const term = world.coordinator()?.()
  if (!term) return ['no coordinator serves']

  const { state } = term.pipeline
  const problems: string[] = []
  for (const { rule, subject, message } of checkInvariants(state)) {
    problems.push(`invariant ${rule} of ${subject}: ${message}`)
  }

  for (const expectation of expectations.values()) {
    const { kind, name } = expectation
    const found = tableOf(state, kind).get(name)
    if (expectation.state === 'deleted') {
      if (found) problems.push(`${kind} ${name} was deleted and is ${found.status.phase}`)
      continue
    }

    if (!found && !gaveUp(state, `${kind}/${name}`)) {
      problems.push(`${kind} ${name} was acknowledged and is not there`)
    }

    if (!found) continue

    if ('disks' in found.status) {
      problems.push(...checkMachine(found as VirtualMachine))
    } else if (found.status.phase !== 'Ready' && !lacksOnlyNodes(world, found)) {
      problems.push(`${kind} ${name} is ${found.status.phase}: ${whyNot(found.status)}`)
    } else if (kind === 'volume') {
      problems.push(...checkVolume(found as Volume, expectation.sizeBytes))
    }
  }

  const kinds = ['volume', 'snapshot', 'machine', 'bridge'] as const
  for (const name of kinds.flatMap((kind) => tableOf(state, kind).sortedIds())) {
    if (!expectations.has(name)) problems.push(`${name} exists, but nobody was told`)
  }

  problems.push(...checkDisks(world), ...checkMoments(world))

  for (const operation of state.operations.values()) {
    if (operation.phase === 'Running') {
      problems.push(
        `operation ${operation.meta.name} (${operation.kind} ${operation.subject}) hangs`,
      )
    }
  }

  for (const node of state.nodes.values()) {
    if (node.status.phase !== 'Online') {
      problems.push(`node ${node.meta.name} is ${node.status.phase}`)
    }
  }

  return problems
}

/**
 * A node gets a desired state only if a decision has raised its generation. One that forgets to do
 * so leaves the node with settings that no longer apply.
 */
export function checkDesiredStates({ coordinator, network }: World): string[] {
  const state = coordinator()?.().pipeline.state
  if (!state) return []

  return [...network.sent].flatMap(([node, sent]) => {
    if (!state.nodes.has(node)) return []

    const current = deriveDesiredState(state, node)
    if (current.generation !== sent.generation) return []

    // Sets, because a delta may leave the entries in another order.
    return (['pools', 'replicas', 'snapshots', 'items'] as const)
      .filter(
        (part) => !isDeepStrictEqual(new Set<object>(current[part]), new Set<object>(sent[part])),
      )
      .map((part) => `the desired ${part} of ${node} have changed, but not its generation`)
  })
}

/**
 * Whether a creation was abandoned and reported as such. Writes are suspended only briefly for a
 * snapshot, and a clone needs a snapshot.
 */
function gaveUp(state: StateView, subject: string): boolean {
  return [...state.operations.values()].some(
    ({ kind, phase, subject: about }) =>
      about === subject &&
      phase === 'Failed' &&
      (kind === 'SnapshotCreate' || kind === 'VolumeClone'),
  )
}

/** Whether a volume wants more replicas than there are nodes left, and has one on each. */
export function lacksOnlyNodes({ hosts }: World, found: { readonly spec: object }): boolean {
  if (!('replicas' in found.spec)) return false

  const { spec, status } = found as Volume
  const ready = status.replicas.filter((one) => isDiskful(one) && one.phase === 'Ready')
  return spec.replicas > hosts.length && ready.length === hosts.length
}

function tableOf(state: StateView, kind: Expectation['kind']) {
  if (kind === 'machine') return state.virtualMachines
  if (kind === 'bridge') return state.table('ovsBridge')
  return kind === 'volume' ? state.volumes : state.snapshots
}

/** Every host is there, so a machine is Unknown nowhere. */
function checkMachine({ meta, spec, status }: VirtualMachine): string[] {
  const placed = status.engine ? 'Running' : 'Starting'
  const wanted = spec.runPolicy === 'Halted' ? 'Stopped' : placed
  return status.phase === wanted ? [] : [`machine ${meta.name} is ${status.phase}, not ${wanted}`]
}

/** Checks that lost snapshots are reported as lost, and were not retaken from later data. */
export function checkLosses(world: World, losses: readonly Loss[]): string[] {
  const { state } = world.coordinator()!().pipeline
  return losses.flatMap(({ host, uid }) => {
    const problems = host.lostData()
    const name = state.nodeIndex.snapshotByUid(uid)
    const replicas = state.snapshots.get(name ?? '')?.status.replicas ?? []
    const replica = replicas.find(({ node }) => node === host.name)
    if (replica?.phase !== 'Failed' || !replica.message.includes('not taken again')) {
      problems.push(`${host.name} lost snapshot ${name}: ${blame(replica ? [replica] : [])}`)
    }

    if ([...host.disk.pools.values()].some(({ snapshots }) => snapshots.has(uid))) {
      problems.push(`${host.name} lost snapshot ${name} and took it again`)
    }

    return problems
  })
}

function whyNot(
  status: Volume['status'] | Snapshot['status'] | { readonly message: string },
): string {
  return 'replicas' in status ? blame(status.replicas) : status.message
}

function blame(replicas: readonly { node: string; phase: string; message: string }[]): string {
  return replicas.map(({ node, phase, message }) => `${node} ${phase} ${message}`).join(', ')
}

function checkVolume(volume: Volume, sizeBytes: number): string[] {
  if (volume.spec.sizeBytes === sizeBytes && volume.status.actualSizeBytes === sizeBytes) return []
  return [
    `volume ${volume.meta.name} has ${volume.status.actualSizeBytes} of ${volume.spec.sizeBytes} bytes, acknowledged were ${sizeBytes}`,
  ]
}

/** Every host has taken the same of a volume that was written all the time. */
export function checkMoments(world: World): string[] {
  const { snapshots } = world.coordinator()!().pipeline.state
  return [...snapshots.values()].flatMap(({ meta, status }) => {
    if (status.phase !== 'Ready' || !status.moment) return []

    const contents = world.hosts.flatMap((host) =>
      [...host.disk.pools.values()].flatMap((pool) => pool.snapshots.get(meta.uid)?.content ?? []),
    )

    const [first = new Map(), ...others] = contents
    const isOneMoment = others.every((other) => isSameContent(first, other))
    return isOneMoment ? [] : [`snapshot ${meta.name} is not of one moment`]
  })
}

/** The status does not say that data survives while only one disk holds a snapshot. */
export function checkSnapshotCopies(world: World): string[] {
  const { state } = world.coordinator()!().pipeline
  const { data } = failureTolerance(state, { coordinators: [], voters: [] })!
  if (data.outcome !== 'Survives') return []

  return [...state.snapshots.values()].flatMap(({ meta, spec, status }) => {
    if (status.phase !== 'Ready' || isHidden(meta.name) || isImageCopy(spec.volume)) return []

    const holders = world.hosts.filter(({ disk }) =>
      [...disk.pools.values()].some(({ snapshots }) => snapshots.has(meta.uid)),
    )

    return holders.length > 1 ? [] : [`snapshot ${meta.name} would not survive a node failure`]
  })
}

/** The disks hold exactly what the state says, attached, with the data that was written. */
function checkDisks(world: World): string[] {
  const { state } = world.coordinator()!().pipeline
  const problems: string[] = []
  for (const host of world.hosts) {
    const wanted = new Map<string, string>()
    for (const name of state.nodeIndex.volumesOn(host.name)) {
      const volume = state.volumes.get(name)!
      const replica = volume.status.replicas.find(({ node }) => node === host.name)
      if (replica && isDiskful(replica)) wanted.set(contentUidOf(volume), name)
    }

    const snapshots = new Set(
      [...state.nodeIndex.snapshotsOn(host.name)].map(
        (name) => state.snapshots.get(name)!.meta.uid,
      ),
    )

    for (const pool of host.disk.pools.values()) {
      for (const volume of pool.volumes.values()) {
        if (!wanted.delete(volume.uid)) {
          problems.push(
            `${host.name} has volume ${volume.name} (${volume.uid}), which nobody knows`,
          )
        } else if (!volume.attached) {
          problems.push(`${host.name}: ${volume.name} is not attached`)
        }
      }

      for (const uid of pool.snapshots.keys()) {
        if (!snapshots.delete(uid)) problems.push(`${host.name} has snapshot ${uid} left over`)
      }
    }

    for (const name of wanted.values()) problems.push(`${host.name} lacks volume ${name}`)
    for (const uid of snapshots) problems.push(`${host.name} lacks snapshot ${uid}`)
    problems.push(...host.lostData())
  }

  return problems
}
