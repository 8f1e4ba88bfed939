/**
 * Manual fencing: records that an offline node is powered off. Without that it could be partitioned
 * and still writing, so its volumes cannot be used elsewhere. The confirmation ends when the agent
 * reconnects.
 */
import type { Node } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision, Released } from '../common/command.ts'
import { findNode, offWord } from '../common/lookup.ts'
import { invalid, occupied } from '../common/refuse.ts'
import { isUsedOn, witnessOf } from '../replica/silent-host.ts'
import { lossesWith } from './forget.ts'

const MAXIMUM_REASON_LENGTH = 200
/** Until its session has ended, and the last connection of DRBD. */
const JUST_NOW = 'if it was switched off just now, try again in 15 s'

/** Releases the node's workloads; FAILED_PRECONDITION if the node is still reachable. */
export function decideConfirmNodeOff(
  state: StateView,
  { node: name, stamp, why }: CommandOf<'ConfirmNodeOff'>,
): Decision {
  if (why.length > MAXIMUM_REASON_LENGTH)
    invalid(`reason: ${why.length} characters, at most ${MAXIMUM_REASON_LENGTH} are possible`)
  const node = findNode(state, name)
  refuseHeard(state, node)
  const draft = createDraft(state, stamp)
  const released = releasedBy(state, name)
  if (offWord(node)) return draft.decision({ name, released })
  const { offlineSince = stamp.now } = node.status
  const { actor, now } = stamp
  const confirmedOff = { confirmedAt: now, actor, reason: why, offlineSince }
  draft.put('node', name, { ...node, status: { ...node.status, confirmedOff } })
  const { volumes, waiting } = released
  const counts = `volumes released for failover: ${volumes.length}, waiting for the node: ${waiting.length}`
  const message = why === '' ? counts : `${why}; ${counts}`
  draft.event('Normal', 'NodeConfirmedOff', `node/${name}`, message)
  return draft.decision({ name, released })
}

function refuseHeard(state: StateView, { meta, status }: Node): void {
  const { name } = meta
  if (status.phase !== 'Offline') {
    const ready = status.conditions.find(({ type }) => type === 'Ready')?.lastTransitionAt
    const since = ready === undefined ? '' : ` since ${new Date(ready).toISOString()}`
    const from = status.address === '' ? '' : `, connected from ${status.address}`
    occupied(
      `node "${name}" is ${status.phase}${since}${from}: it is not off`,
      `to move its VMs and replicas: keelson node drain ${name}`,
      JUST_NOW,
    )
  }
  for (const volume of [...state.hosts.volumesOn(name)].sort()) {
    const witness = witnessOf(state, state.volumes.get(volume)!, name)
    if (witness === undefined) continue
    occupied(
      `node "${name}" is not off: its agent is unreachable, but ${witness} still replicates ` +
        `volume "${volume}" with it`,
      JUST_NOW,
    )
  }
}

/** What a confirmation that the node is off would release. */
export function releasedBy(state: StateView, node: string): Released {
  const { lost: waiting } = lossesWith(state, node)
  const isHeld = (name: string) => {
    const volume = state.volumes.get(name)!
    const isElsewhere = volume.status.attachments?.every((one) => one.node !== node) ?? false
    return isUsedOn(volume, node) && !isElsewhere && !waiting.includes(name)
  }
  const volumes = [...state.hosts.volumesOn(node)].sort().filter(isHeld)
  return { volumes, waiting, machines: [...state.hosts.machinesOn(node)].sort() }
}
