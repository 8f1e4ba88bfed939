/** Compares what a connecting node has seen with the history of the state. */
import { type Hello, type Position, sameData } from '@keelson/shared/model'
import {
  type AheadClaim,
  createDraft,
  doubtedNodes,
  findInHistory,
  isAwaitedAfterReplay,
  type NodeRecord,
  type StateView,
} from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { isRevoked } from '../node/revocation.ts'

/** Marks a node that is ahead, or clears the marks that a restore has left on one that is not. */
export function decideCheckHistory(
  state: StateView,
  { hello, isSealed, stamp }: CommandOf<'CheckHistory'>,
): Decision {
  const name = hello.node
  const draft = createDraft(state, stamp)
  const node = state.table('node').get(name)
  if (!node || !isMember(state, node, hello)) return draft.decision({ name })

  const found = findClaim(state, node, hello, isSealed)
  if (found && !sameData(found.claim, node.ahead)) {
    const isProven = found.claim.isProven || node.ahead?.isProven === true

    // A node that enrolls again was not there when the cluster continued.
    const missed = node.status.phase === 'Pending' && { missedRestore: true as const }
    draft.put('node', name, { ...node, ...missed, ahead: { ...found.claim, isProven } })
    if (!node.ahead) draft.event('Warning', 'NodeAhead', `node/${name}`, found.evidence)
  }

  // A node that was ahead stays so even without its ledger, because its orders have had effects.
  if (!found && !node.ahead && (node.awaitsReport || node.missedRestore)) {
    const { awaitsReport: _, missedRestore: __, ...checked } = node
    draft.put('node', name, checked)
  }

  return draft.decision({ name })
}

/** Whether a Hello is the first proof of lost changes that no restore explains. */
export function showsRollback(state: StateView, hello: Hello, isSealed: boolean): boolean {
  const node = state.table('node').get(hello.node)
  if (!node || !isMember(state, node, hello)) return false

  // The cluster has knowingly continued without these.
  if ((node.missedRestore && !node.awaitsReport) || node.status.phase === 'Pending') return false

  // A replay keeps the tokens, because it expects to have lost nothing.
  const isKnown = doubtedNodes(state.nodes).some(
    (one) => (one.awaitsReport && !isAwaitedAfterReplay(one)) || one.ahead?.isProven,
  )

  return !isKnown && findClaim(state, node, hello, isSealed)?.claim.isProven === true
}

/** The Hello of any other node is refused, and must not put the cluster on hold. */
function isMember(state: StateView, { meta }: NodeRecord, { clusterId }: Hello): boolean {
  const isOfThisCluster = clusterId === '' || clusterId === state.cluster.get('info')?.clusterId
  return isOfThisCluster && meta.deletionRequestedAt === undefined && !isRevoked(state, meta.name)
}

function findClaim(
  state: StateView,
  node: NodeRecord,
  { archivePosition, ledgerGeneration, ledgerPosition }: Hello,
  isSealed: boolean,
): { readonly claim: AheadClaim; readonly evidence: string } | undefined {
  const { name } = node.meta
  const positions = [ledgerPosition, archivePosition]
    .flatMap((one): Position | [] => (one ? { term: one.term, sequence: one.sequence } : []))
    .filter((position) => isMissing(state, node, position))

  if (positions[0]) {
    const evidence = `it has seen transaction ${positions[0].sequence} of term ${positions[0].term}, which the cluster state lacks`
    return { claim: { positions, isProven: isSealed }, evidence }
  }

  // A ledger of 0.5.0 has no position.
  const generation = state.generations.get(name)?.generation ?? 0
  if (ledgerGeneration > generation) {
    const evidence = `it has desired-state generation ${ledgerGeneration}, but the cluster state has ${generation}`
    return { claim: { positions, isProven: false }, evidence }
  }

  if (node.awaitsReport && ledgerGeneration === 0 && state.nodeIndex.poolsOn(name).size > 0) {
    const evidence = 'it has lost its last orders, so its data may be newer than the cluster state'
    return { claim: { positions, isProven: true }, evidence }
  }

  return undefined
}

function isMissing(state: StateView, node: NodeRecord, position: Position): boolean {
  if (node.givenUp?.some((given) => sameData(given, position))) return false

  // Only a node that has missed a restore can have stayed on another history for so many terms.
  const found = findInHistory(state, position)
  return found === 'Missing' || (found === 'Forgotten' && node.missedRestore === true)
}
