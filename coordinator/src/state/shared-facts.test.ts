import type { HardwareSection } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createClusterState } from './cluster-state.ts'

function createHosts() {
  const state = createClusterState()
  return (node: string, cpus: string | undefined) => {
    const id = `${node}/numa`
    const section = { name: 'numa', meta: { sha256: 'same' }, facts: { nodes: [{ cpus }] } }
    const value = cpus === undefined ? undefined : (section as unknown as HardwareSection)
    state.apply([{ kind: 'inventory', id, value }], state.revision + 1)
    return state.inventory.get(id)?.facts
  }
}

it('keeps equal facts once, as long as a host has them', () => {
  const report = createHosts()
  const first = report('n1', '0-7')
  expect(report('n2', '0-7')).toBe(first)
  report('n1', undefined)
  expect(report('n3', '0-7')).toBe(first)
  for (const node of ['n2', 'n3']) report(node, undefined)
  expect(report('n4', '0-7')).not.toBe(first)
})

it('gives no host the facts of another that tells the same hash', () => {
  const report = createHosts()
  report('n1', '0-1')
  expect(report('n2', '0-7')).toEqual({ nodes: [{ cpus: '0-7' }] })
})
