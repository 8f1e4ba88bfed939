import { expect, it } from 'vitest'
import { planMove } from './move.ts'
import type { Instance, Migration } from './objects.ts'

const target = { node: 'n2', hostname: 'n2.example' }
const instance: Instance = {
  metadata: { name: 'web', namespace: 'shop' },
  spec: {},
  status: { nodeName: 'n1' },
}
const way = (hostname: string, phase: string): Migration => ({
  metadata: { name: `${hostname}-${phase}` },
  spec: { vmiName: 'web', addedNodeSelector: { 'kubernetes.io/hostname': hostname } },
  status: { phase, migrationState: { failureReason: 'the network is slow' } },
})
const plan = (...there: Migration[]) => planMove(instance, there, target, 1_000)

it('begins a way, once', () => {
  expect(plan().begin).toMatchObject({
    metadata: { namespace: 'shop', labels: { 'kubevirt.io/vmi-name': 'web' } },
    spec: { vmiName: 'web', addedNodeSelector: { 'kubernetes.io/hostname': 'n2.example' } },
  })
  expect(plan(way('n2.example', 'Running'))).toEqual({ end: [], trouble: '' })
  expect(plan(way('n2.example', 'Succeeded')).begin).toBeDefined()
})

it('ends the ways that lead elsewhere, and those of machines that stay', () => {
  const wrong = way('n3.example', 'Pending')
  expect(plan(wrong)).toEqual({ end: [wrong], trouble: '' })
  expect(planMove(instance, [wrong], undefined, 1_000)).toEqual({ end: [wrong], trouble: '' })
  const there = { ...instance, status: { nodeName: 'n2' } }
  expect(planMove(there, [], target, 1_000)).toEqual({ end: [], trouble: '' })
})

it('tells why a way has failed, and forgets it: the coordinator says what comes next', () => {
  const failed = way('n2.example', 'Failed')
  const trouble = 'migration to n2 failed: the network is slow'
  expect(plan(failed)).toEqual({ end: [failed], trouble })
})
