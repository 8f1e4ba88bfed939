/**
 * Turns encryption on and off. Nodes change what they send one at a time. They drop plain text
 * only while all of them encrypt, so no connection is interrupted.
 */
import type { TransitEncryptionPhase } from '@keelson/shared/model'
import { createDraft, type Draft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { checkCanEnable } from './checks.ts'
import { type Member, membersOf, meshOf, phaseOf, type TunnelRecord } from './mesh.ts'

/** Each takes two writes. */
const NODES_PER_TRANSACTION = 50

/** Whether encryption is enabled or being enabled. */
export function isTransitEncryptionOn(state: StateView): boolean {
  const phase = phaseOf(state)
  return phase === 'Enabling' || phase === 'Enabled'
}

/** Whether nobody has ever chosen between encryption and plain text. */
export function isTransitEncryptionUnset(state: StateView): boolean {
  return phaseOf(state) === 'Disabled' && !state.cluster.get('info')?.choosesPlainText
}

/** Starts or reverses a rollout, or records that a cluster is to stay unencrypted. */
export function setTransitEncryption(draft: Draft, enabled: boolean): void {
  if (enabled && phaseOf(draft.state) === 'Removing') {
    refusePrecondition(
      'the nodes are still removing their WireGuard interfaces',
      'try again when keelson cluster transit-encryption show reports Disabled',
    )
  }

  if (enabled) checkCanEnable(draft.state)

  const { choosesPlainText: _, ...info } = draft.get('cluster', 'info')!
  draft.put('cluster', 'info', enabled ? info : { ...info, choosesPlainText: true })

  if (enabled) setPhase(draft, 'Enabling')
  else setPhase(draft, phaseOf(draft.state) === 'Disabled' ? 'Disabled' : 'Disabling')
}

/** Takes the next step, if one is due. */
export function decideAdvanceTransitEncryption(
  state: StateView,
  { stamp }: CommandOf<'AdvanceTransitEncryption'>,
): Decision {
  const draft = createDraft(state, stamp)
  const phase = phaseOf(state)
  const members = membersOf(state)
  const uids = new Set(members.map(({ node }) => node.meta.uid))
  const records = state.table('wireguard')
  const orphan = records.sortedIds().find((uid) => !uids.has(uid))
  if (orphan) draft.remove('wireguard', orphan)

  if (phase === 'Removing') {
    const remaining = members.filter(({ node }) => records.has(node.meta.uid))
    sendMesh(draft, remaining, 'none')
    if (records.size === 0) setPhase(draft, 'Disabled')
  } else if (phase !== 'Disabled') {
    const { mesh } = meshOf(members, phase)
    const isSent = sendMesh(draft, members, mesh)
    if (isSent && phase === 'Enabling') enableNext(draft, members, mesh)
    if (isSent && phase === 'Disabling') disableNext(draft, members, mesh)
  }

  return draft.decision({ name: '' })
}

/** True if all members have been sent this version already. */
function sendMesh(draft: Draft, members: readonly Member[], sentMesh: string): boolean {
  const outdated = members.filter(({ tunnel }) => tunnel.sentMesh !== sentMesh)
  for (const member of outdated.slice(0, NODES_PER_TRANSACTION)) update(draft, member, { sentMesh })
  return outdated.length === 0
}

/** Whether the node has confirmed its configuration, and reaches all of its peers. */
export function isTunnelReady({ isKeyRevoked, node, tunnel }: Member, mesh: string): boolean {
  const { encrypts, failure, reported } = tunnel
  return (
    node.status.phase === 'Online' &&
    !isKeyRevoked &&
    failure === '' &&
    reported.mesh === mesh &&
    reported.encrypts === encrypts &&
    !reported.unreached?.length
  )
}

function enableNext(draft: Draft, members: readonly Member[], mesh: string): void {
  if (!members.every((member) => isTunnelReady(member, mesh))) return

  const next = members.find(({ tunnel }) => !tunnel.encrypts)
  if (next) update(draft, next, { encrypts: true })
  else setPhase(draft, 'Enabled')
}

/** Whether the node has yet to confirm that it accepts plain text. A revoked node gets none. */
export function mayDropPlainText({ isKeyRevoked, tunnel }: Member, mesh: string): boolean {
  return !isKeyRevoked && tunnel.encrypts && tunnel.reported.mesh !== mesh
}

/** No node sends plain text until all accept it, and the tunnels stay until none needs them. */
function disableNext(draft: Draft, members: readonly Member[], mesh: string): void {
  // An offline node counts too: its agent may be stopped while its volumes and VMs run.
  if (members.some((member) => mayDropPlainText(member, mesh))) return

  const switching = members.filter(({ tunnel }) => !tunnel.encrypts && tunnel.reported.encrypts)
  if (switching.some(({ node }) => node.status.phase === 'Online')) return

  const next = members.find(({ tunnel }) => tunnel.encrypts)
  if (next) update(draft, next, { encrypts: false })
  else if (switching.length === 0) setPhase(draft, 'Removing')
}

function update(draft: Draft, { node, tunnel }: Member, change: Partial<TunnelRecord>): void {
  draft.put('wireguard', node.meta.uid, { ...tunnel, ...change })
  draft.touchNode(node.meta.name)
}

const EVENTS: Readonly<Record<TransitEncryptionPhase, string>> = {
  Enabling: 'nodes are switching to WireGuard',
  Enabled: 'DRBD and overlay traffic is encrypted',
  Disabling: 'nodes are switching to plain text',
  Removing: 'nodes are removing their WireGuard interfaces',
  Disabled: 'DRBD and overlay traffic is not encrypted',
}

function setPhase(draft: Draft, phase: TransitEncryptionPhase): void {
  const { transitEncryption: _, ...info } = draft.get('cluster', 'info')!
  draft.put('cluster', 'info', phase === 'Disabled' ? info : { ...info, transitEncryption: phase })
  draft.event('Normal', `TransitEncryption${phase}`, 'cluster/info', EVENTS[phase])
}
