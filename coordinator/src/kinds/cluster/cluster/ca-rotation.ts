/**
 * CA rotation. Nodes first trust the new CA, and only then get certificates from it, so they always
 * accept each other. Coordinators serve under the old CA until it is retired.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type CaPendingNode, type Node, sameData } from '@keelson/shared/model'
import {
  type CaRecord,
  createDraft,
  FIRST_SCHEMA_WITH_KEY_ROTATION,
  MAXIMUM_WRITES,
  type StateView,
  storedSchemaVersions,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { requireFound } from '../../common/lookup.ts'

const SUBJECT = 'cluster/authority'
const MAX_LISTED = 20

/**
 * Starts a rotation to the new CA (`next`), unless a rotation is in progress. In its first stage,
 * "Trusting", the nodes learn to trust the new CA.
 */
export function decideRotateCa(state: StateView, command: CommandOf<'RotateCa'>): Decision {
  const { archiveSecret, next, stamp } = command
  const ca = findCa(state)
  const draft = createDraft(state, stamp)
  if (!ca.next) {
    // An older coordinator would drop the secret when it retires the old CA.
    const { written } = storedSchemaVersions(state.cluster.get('info'))
    const secret = archiveSecret && written >= FIRST_SCHEMA_WITH_KEY_ROTATION && { archiveSecret }
    draft.put('authority', 'ca', {
      ...ca,
      next: { ...next, ...secret, startedAt: stamp.now, stage: 'Trusting' },
    })
    draft.event('Normal', 'CaRotationStarted', SUBJECT, `the new CA is sha256:${next.fingerprint}`)
  }

  return draft.decision({ name: 'ca' })
}

/**
 * Records which CAs a node's agent trusts and which CA issued its certificate, if that has changed.
 */
export function decideRecordNodeTrust(
  state: StateView,
  { node, stamp, trust }: CommandOf<'RecordNodeTrust'>,
): Decision {
  const hostKey = requireFound(state.hostKeys.get(node), 'node', node)
  const draft = createDraft(state, stamp)

  // Host keys are stored under the record kind "machine".
  if (!sameData(hostKey.trust, trust)) draft.put('machine', node, { ...hostKey, trust })
  return draft.decision({ name: node })
}

/**
 * Whether a CA rotation can start issuing node certificates from the new CA, which requires that
 * every online node trusts that CA. Offline nodes catch up when they return.
 */
export function canReissue(state: StateView): boolean {
  if (state.authority.get('ca')?.next?.stage !== 'Trusting') return false
  return laggingNodes(state).every(({ status }) => status.phase !== 'Online')
}

/** Makes a rotation's new CA the issuer of node certificates, once all online nodes trust it. */
export function decideReissueCertificates(
  state: StateView,
  { stamp }: CommandOf<'ReissueCertificates'>,
): Decision {
  const ca = findCa(state)
  const draft = createDraft(state, stamp)
  if (ca.next && canReissue(state)) {
    draft.put('authority', 'ca', { ...ca, next: { ...ca.next, stage: 'Reissuing' } })
    draft.event('Normal', 'CaTrusted', SUBJECT, 'the new CA now issues node certificates')
  }

  return draft.decision({ name: 'ca' })
}

/**
 * Completes a CA rotation: the new CA replaces the old CA, whose key is deleted. Throws
 * FAILED_PRECONDITION while nodes or clients still depend on the old CA, or no backup contains the
 * new CA.
 */
export function decideRetireCa(state: StateView, command: CommandOf<'RetireCa'>): Decision {
  const { adminToken, replicationKey, stamp } = command
  const { next: newCa } = findCa(state)
  if (!newCa) {
    throw new KeelsonError('FAILED_PRECONDITION', 'no CA rotation is in progress', {
      details: ['start one with: keelson cluster ca rotate'],
    })
  }

  const details = obstaclesToRetiringCa(state, command)
  if (details.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the old CA cannot be retired yet', { details })
  }

  const { archiveSecret, certificatePem, fingerprint, privateKeyPem } = newCa
  const draft = createDraft(state, stamp)
  const rotated = { fingerprint, replicationKey, ...(archiveSecret && { archiveSecret }) }
  draft.put('authority', 'ca', { certificatePem, privateKeyPem, rotated })
  draft.event('Normal', 'CaRetired', SUBJECT, `only sha256:${fingerprint} is trusted now`)

  // Store the new admin token for the coordinator's --cli-context, if the command has one.
  if (adminToken) {
    const { id } = adminToken
    draft.put('userToken', id, {
      ...adminToken,
      user: 'admin',
      role: 'admin',
      createdAt: stamp.now,
    })
    draft.event('Normal', 'UserTokenCreated', `userToken/${id}`, 'admin token for --cli-context')
  }

  // Join tokens pin the old CA, so they are deleted too. If they do not all fit in the transaction,
  // those that expire soonest are left. 20 writes are reserved for the other records.
  const tokens = [...state.joinTokens.values()].sort((a, b) => b.expiresAt - a.expiresAt)
  for (const { id } of tokens.slice(0, MAXIMUM_WRITES - 20)) draft.remove('joinToken', id)
  return draft.decision({ name: 'ca' })
}

/** Every reason why the old CA cannot be retired yet, with advice, as the lines of an error. */
function obstaclesToRetiringCa(state: StateView, command: CommandOf<'RetireCa'>): string[] {
  // --ignore-nodes has no effect while the nodes are still learning to trust the new CA.
  const isTrusting = findCa(state).next?.stage === 'Trusting'
  const nodes = command.ignoreNodes && !isTrusting ? [] : pendingNodes(state)
  const nodeLines = withAdvice(
    nodes.map(({ name, reason }) => `node ${name}: ${reason}`),
    'wait for these nodes, or pass --ignore-nodes and enroll the offline ones again later',
  )

  const clientLines = withAdvice(
    command.pendingClients.map(
      ({ reason, tokenId, user }) => `token ${tokenId} of ${user}: ${reason}`,
    ),
    'give these clients the new CA (keelson context update, or keelson cluster ca export), or pass --ignore-clients',
  )

  const lines = isTrusting ? ['all online nodes must trust the new CA first'] : []
  lines.push(...nodeLines, ...clientLines)

  if (needsCaBackup(state)) {
    lines.push('no backup has the new CA; run: keelson cluster backup create FILE')
  }

  return lines
}

/**
 * The nodes that have not completed the current stage of a CA rotation, or that missed the last
 * rotation. Each comes with the reason, and with whether it will catch up by itself
 * (`progressing`).
 */
export function pendingNodes(state: StateView): readonly CaPendingNode[] {
  const isRotating = state.authority.get('ca')?.next !== undefined
  return laggingNodes(state).map(({ meta: { name }, status }) => {
    const online = status.phase === 'Online'
    if (!online) {
      const reason = isRotating ? 'offline' : 'missed the CA rotation; enroll it again'
      return { name, reason, online, progressing: false }
    }

    return { name, reason: 'has not renewed its certificate yet', online, progressing: true }
  })
}

/** Describes why a rotation in progress is waiting, and the administrator's next step. */
export function describeRotationWait(state: StateView): string {
  const isTrusting = state.authority.get('ca')?.next?.stage === 'Trusting'

  // The first stage, in which nodes learn to trust the new CA, does not wait for offline nodes.
  const [node, ...more] = pendingNodes(state).filter(({ online }) => online || !isTrusting)
  if (node) {
    const others = more.length > 0 ? ` and ${more.length} more` : ''
    const remedy = node.online
      ? ''
      : '; bring it back, or run keelson cluster ca retire --ignore-nodes'

    return `waiting for node ${node.name} (${node.reason})${others}${remedy}`
  }

  return needsCaBackup(state)
    ? 'waiting for a backup of the new CA: keelson cluster backup create FILE'
    : 'waiting for you to update the clients and run keelson cluster ca retire'
}

/** Whether a rotation has started since the last backup. */
export function needsCaBackup(state: StateView): boolean {
  const next = state.authority.get('ca')?.next
  return next !== undefined && (state.cluster.get('info')?.lastBackupAt ?? 0) <= next.startedAt
}

/**
 * The nodes that are behind in the current or last CA rotation. In the stage Trusting, these are
 * the nodes that do not trust the new CA yet. Afterwards, they are the nodes whose certificate is
 * not from the new CA. Revoked nodes are ignored.
 */
function laggingNodes(state: StateView): readonly Node[] {
  const { next: currentRotation, rotated: lastRotation } = state.authority.get('ca') ?? {}
  const fingerprint = (currentRotation ?? lastRotation)?.fingerprint
  if (fingerprint === undefined) return []

  const isLagging = (name: string) => {
    const { revokedAt, trust } = state.hostKeys.get(name) ?? {}
    if (revokedAt !== undefined) return false
    if (currentRotation?.stage === 'Trusting') return !trust?.trusted.includes(fingerprint)
    return trust?.issuer !== fingerprint
  }

  return state.nodes
    .sortedIds()
    .filter(isLagging)
    .map((name) => state.nodes.get(name)!)
}

/**
 * The first `MAX_LISTED` lines of an error's details, followed by the advice; empty without lines.
 */
function withAdvice(lines: readonly string[], advice: string): readonly string[] {
  if (lines.length === 0) return []

  const more = lines.length > MAX_LISTED ? [`and ${lines.length - MAX_LISTED} more`] : []
  return [...lines.slice(0, MAX_LISTED), ...more, advice]
}

function findCa(state: StateView): CaRecord {
  return requireFound(state.authority.get('ca'), 'cluster', 'authority')
}
