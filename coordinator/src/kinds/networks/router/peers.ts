/** Router peering. Both routers must name each other, and their networks must not overlap. */

import { localName, qualifiedName, sameData, scopeOf } from '@keelson/shared/model'
import type { Draft } from '../../../state/index.ts'
import type { RouterRecord } from '../network/records.ts'
import { refuseOverlappingSubnets } from '../network/subnet-overlap.ts'

/**
 * Connects a router with those that it names and that name it, and with no others; `before` are
 * those that it was connected with.
 */
export function connectPeers(draft: Draft, name: string, before: readonly string[] = []): void {
  const router = forgetUnnamedPeers(draft, name)
  const isGone = router.meta.deletionRequestedAt !== undefined
  const wanted = isGone ? [] : peerIds(draft, router, before)
  const connected = wanted.filter((peer) => {
    const other = draft.get('router', peer)
    const isThere = other && other.meta.deletionRequestedAt === undefined
    return peer !== name && isThere && accepts(draft, other, router) && !isImpostor(router, other)
  })

  for (const peer of new Set([...before, ...connected])) {
    const other = draft.get('router', peer)
    const rest = (other?.status.connectedPeers ?? []).filter((one) => one !== name)
    if (other) put(draft, other, connected.includes(peer) ? [...rest, name] : rest)
  }

  put(draft, router, connected)

  if (isGone) {
    for (const peer of before) rememberDeleted(draft, peer, router)
  }

  refuseOverlappingSubnets(draft, name)
}

/**
 * The IDs of the routers that a router names. Its spec keeps the names as written, because
 * resolving them in the request would reveal which routers other tenants have.
 */
function peerIds(
  draft: Draft,
  { meta, spec, status }: RouterRecord,
  connected = status.connectedPeers ?? [],
): readonly string[] {
  const ids = (spec.peers ?? []).map((peer) => {
    if (connected.includes(peer)) return peer

    const [qualified, local] = [qualifiedName(meta.tenant, peer), localName(peer)]
    if (draft.get('router', qualified)) return qualified

    const isClusterWide =
      scopeOf(peer) === '' || draft.get('router', local)?.meta.tenant === scopeOf(peer)

    return isClusterWide ? local : peer
  })

  return [...new Set(ids)]
}

function accepts(draft: Draft, router: RouterRecord, peer: RouterRecord): boolean {
  return peerIds(draft, router).includes(peer.meta.name) && !isImpostor(router, peer)
}

/** Consent to a peering does not pass to another tenant that reuses the name of a deleted peer. */
function isImpostor({ deletedPeers = [] }: RouterRecord, { meta }: RouterRecord): boolean {
  return deletedPeers.some(
    ({ name, tenant }) => name === meta.name && tenant !== (meta.tenant ?? ''),
  )
}

function rememberDeleted(draft: Draft, peer: string, { meta }: RouterRecord): void {
  const record = draft.get('router', peer)
  if (!record) return

  const others = record.deletedPeers?.filter(({ name }) => name !== meta.name) ?? []
  const deletedPeers = [...others, { name: meta.name, tenant: meta.tenant ?? '' }]
  draft.put('router', peer, { ...record, deletedPeers })
}

function forgetUnnamedPeers(draft: Draft, name: string): RouterRecord {
  const router = draft.get('router', name)!
  const deletedPeers = router.deletedPeers?.filter((one) => router.spec.peers?.includes(one.name))
  if (deletedPeers) draft.put('router', name, { ...router, deletedPeers })
  return draft.get('router', name)!
}

function put(draft: Draft, router: RouterRecord, peers: readonly string[]): void {
  const { connectedPeers: before = [], ...status } = router.status
  const connectedPeers = [...peers].sort()
  if (sameData(before, connectedPeers)) return

  const next = connectedPeers.length > 0 ? { ...status, connectedPeers } : status
  draft.put('router', router.meta.name, { ...router, status: next })
}
