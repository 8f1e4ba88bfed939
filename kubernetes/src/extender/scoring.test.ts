import { Node, NodePhase, ReplicaPhase, ReplicaRole, Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { localityScores, whyCannotMount } from './scoring.ts'

const { REPLICA_ROLE_DISKFUL: full, REPLICA_ROLE_DISKLESS: none } = ReplicaRole
const { REPLICA_PHASE_READY: ready, REPLICA_PHASE_PENDING: copying } = ReplicaPhase
const volume = (name: string, ...replicas: [string, ReplicaRole, ReplicaPhase][]) =>
  Volume.fromPartial({
    meta: { name },
    status: { replicas: replicas.map(([node, role, phase]) => ({ node, role, phase })) },
  })

const db = volume('db', ['n1', full, ready], ['n2', full, copying], ['n3', none, ready])
const log = volume('log', ['n1', full, ready], ['n3', full, ready])

it.each([
  ['n1', [db, log], 10],
  ['n2', [db], 5],
  ['n3', [db, log], 5],
  ['n4', [db, log], 0],
  ['n1', [], 0],
] as const)("scores node %s by its local replicas of the pod's volumes", (host, volumes, score) => {
  expect(localityScores(volumes).get(host) ?? 0).toBe(score)
})

it('explains that a node cannot mount volumes if it is offline or has no agent', () => {
  const host = (phase: NodePhase) =>
    Node.fromPartial({ status: { phase, offlineSince: new Date(Date.UTC(2026, 0, 1)) } })

  expect(whyCannotMount('n1', host(NodePhase.NODE_PHASE_ONLINE))).toBeUndefined()
  expect(whyCannotMount('n1', host(NodePhase.NODE_PHASE_OFFLINE))).toMatch(/2026-01-01T00:00:00Z/)
  expect(whyCannotMount('n1', undefined)).toMatch(/no Keelson agent/)
})
