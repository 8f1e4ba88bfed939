import { expect, it } from 'vitest'
import { MANAGED_BY_LABEL } from '../published/index.ts'
import { planMigration } from './migration.ts'
import type { KubeVirtVmi, Migration } from './objects.ts'

const target = { node: 'n2', hostname: 'n2.example' }
const instance: KubeVirtVmi = {
  metadata: { name: 'web', namespace: 'shop' },
  spec: {},
  status: { nodeName: 'n1' },
}

const way = (hostname: string, phase: string): Migration => ({
  metadata: { name: `${hostname}-${phase}`, labels: MANAGED_BY_LABEL },
  spec: { vmiName: 'web', addedNodeSelector: { 'kubernetes.io/hostname': hostname } },
  status: { phase, migrationState: { failureReason: 'the network is slow' } },
})

const plan = (...there: Migration[]) => planMigration(instance, there, target, 1_000)

it('starts a live migration unless a migration to the same target node is already running', () => {
  expect(plan().begin).toMatchObject({
    metadata: { namespace: 'shop', labels: { 'kubevirt.io/vmi-name': 'web' } },
    spec: { vmiName: 'web', addedNodeSelector: { 'kubernetes.io/hostname': 'n2.example' } },
  })
  expect(plan(way('n2.example', 'Running'))).toEqual({ end: [], problem: '' })
  expect(plan(way('n2.example', 'Succeeded')).begin).toBeDefined()
})

it('cancels a live migration if the VM should now move to a different node, or should not move at all', () => {
  const wrong = way('n3.example', 'Pending')
  expect(plan(wrong)).toEqual({ end: [wrong], problem: '' })
  expect(planMigration(instance, [wrong], undefined, 1_000)).toEqual({ end: [wrong], problem: '' })
  const there = { ...instance, status: { nodeName: 'n2' } }
  expect(planMigration(there, [], target, 1_000)).toEqual({ end: [], problem: '' })
})

it('reports and removes a failed migration, and leaves a retry to the coordinator', () => {
  const failed = way('n2.example', 'Failed')
  const problem = 'migration to n2 failed: the network is slow'
  expect(plan(failed)).toEqual({ end: [failed], problem })
})

const foreign = (phase: string, spec = {}, annotations = {}): Migration => ({
  metadata: { name: 'kubevirt-workload-update-x', annotations },
  spec: { vmiName: 'web', ...spec },
  status: { phase },
})

it('leaves a pending migration that KubeVirt started alone, but cancels it once the coordinator has chosen a target node', () => {
  const waiting = foreign('Scheduling')
  expect(planMigration(instance, [waiting], undefined, 1_000).end).toEqual([])
  expect(plan(waiting)).toEqual({ end: [waiting], problem: '' })
})

it.each([
  ['has found a node', foreign('Running')],
  ['is an evacuation', foreign('Pending', {}, { 'kubevirt.io/evacuationMigration': 'n1' })],
  ['selects a zone', foreign('Pending', { addedNodeSelector: { zone: 'a' } })],
  ['leads to another cluster', foreign('Pending', { sendTo: {} })],
])(
  'does not interfere with a migration that KubeVirt started if the migration %s',
  (_, migration) => {
    for (const to of [target, undefined]) {
      expect(planMigration(instance, [migration], to, 1_000)).toEqual({ end: [], problem: '' })
    }
  },
)

it('cancels a migration that a ResourceQuota keeps rejecting, and reports the quota as the cause', () => {
  const { metadata, spec } = way('n2.example', 'Pending')
  const conditions = [{ type: 'migrationRejectedByResourceQuota', status: 'True' }]
  const rejected: Migration = {
    metadata: { ...metadata, namespace: 'shop', creationTimestamp: new Date(0).toISOString() },
    spec,
    status: { phase: 'Pending', conditions },
  }

  expect(plan(rejected)).toEqual({ end: [], problem: '' })
  expect(planMigration(instance, [rejected], target, 120_000)).toEqual({
    end: [rejected],
    problem: expect.stringContaining('a ResourceQuota in shop rejects'),
  })
})
