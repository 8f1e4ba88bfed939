/**
 * Keeps a node's desired state within the gRPC message size limit, by omitting or shrinking its
 * largest VMs, routers and security groups. User requests have a much lower limit, but failover and
 * stores of earlier releases can exceed it.
 */

import { SessionResponse } from '@keelson/shared/api'
import { coordinatorMessageCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import { MESSAGE_LIMIT_BYTES } from '@keelson/shared/grpc'
import { type DesiredItem, type DesiredState, formatSize } from '@keelson/shared/model'
import { specField } from '@keelson/shared/node-items'
import { itemBytes, itemsBytes, type OnFault, STORAGE_ITEM_BYTES } from '../../kinds/index.ts'
import type { StateView } from '../../state/index.ts'
import { desiredReplicas } from './desired-state.ts'

/** The rest is for the removals in a delta, and for a standby that forwards the message. */
const MAX_BYTES = MESSAGE_LIMIT_BYTES - 64 * 1024

/** Kinds that can give way without exposing or stopping a guest, with their nouns. */
const NOUNS = {
  machine: 'vm',
  router: 'router',
  securityGroup: 'security-group',
} as const

function canGiveWay(item: DesiredItem): item is DesiredItem & { kind: keyof typeof NOUNS } {
  return item.intent === 'Present' && item.kind in NOUNS
}

/** `rest` is a desired state without its replicas. RESOURCE_EXHAUSTED if nothing helps. */
export function fitInMessage(state: StateView, rest: DesiredState, onFault: OnFault): DesiredState {
  const { items = [], node, snapshots } = rest
  const storageBytes =
    state.nodeIndex.volumesOn(node).size * STORAGE_ITEM_BYTES.replica +
    snapshots.length * STORAGE_ITEM_BYTES.snapshot
  if (itemsBytes(items) + storageBytes < MAX_BYTES) return rest

  const desired = { ...rest, items: [], replicas: desiredReplicas(state, node) }
  const message = coordinatorMessageCodec.write({ type: 'desired', desired })
  let bytes = SessionResponse.encode(message).finish().length + itemsBytes(items)
  const tooLarge = new KeelsonError(
    'RESOURCE_EXHAUSTED',
    `the desired state has ${formatSize(bytes)}, more than one message holds`,
  )

  const replaced = new Map<DesiredItem, readonly DesiredItem[]>()
  const candidates = items.filter(canGiveWay)
  for (const item of candidates.sort((a, b) => itemBytes(b) - itemBytes(a))) {
    if (bytes <= MAX_BYTES) break

    const smaller = item.kind === 'securityGroup' ? [withoutPeers(item)] : []
    replaced.set(item, smaller)
    bytes -= itemBytes(item) - itemsBytes(smaller)
    onFault(`${NOUNS[item.kind]}/${specField(item.kind, item.spec, 'name')}`, tooLarge)
  }

  if (bytes > MAX_BYTES) throw tooLarge
  return { ...rest, items: items.flatMap((item) => replaced.get(item) ?? item) }
}

/** An omitted group would open its ports. Instead, rules with addresses match nothing. */
function withoutPeers(group: DesiredItem): DesiredItem {
  const rules = specField('securityGroup', group.spec, 'rules') ?? []
  const closed = rules.map((rule) => (rule.peers ? { ...rule, peers: [] } : rule))
  return { ...group, spec: { ...group.spec, rules: closed } }
}
