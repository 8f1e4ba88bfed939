import type { HardwareSection } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { createClusterState } from './cluster-state.ts'
import { RECORD_SCHEMAS } from './schema-versions.ts'
import { createSectionParser } from './shared-facts.ts'

function createNodes() {
  const state = createClusterState()

  return (node: string, cpus: string | undefined) => {
    const id = `${node}/numa`
    const section = { name: 'numa', meta: { sha256: 'same' }, facts: { nodes: [{ cpus }] } }
    const value = cpus === undefined ? undefined : (section as unknown as HardwareSection)
    state.apply([{ kind: 'inventory', id, value }], state.revision + 1)
    return state.inventory.get(id)?.facts
  }
}

it('identical hardware facts of several nodes share one object in memory, which is released when no node has them', () => {
  const report = createNodes()
  const first = report('n1', '0-7')
  expect(report('n2', '0-7')).toBe(first)
  report('n1', undefined)
  expect(report('n3', '0-7')).toBe(first)
  for (const node of ['n2', 'n3']) report(node, undefined)
  expect(report('n4', '0-7')).not.toBe(first)
})

it('nodes with different hardware facts do not share an object, even if they report the same hash', () => {
  const report = createNodes()
  report('n1', '0-1')
  expect(report('n2', '0-7')).toEqual({ nodes: [{ cpus: '0-7' }] })
})

it('identical hardware facts in the stored inventories of several nodes are parsed only once', () => {
  const read = (node: string, cpus: string) => {
    const value = { name: 'numa', meta: { sha256: node }, facts: { nodes: [{ cpus }] } }
    const text = RECORD_SCHEMAS.encode({ kind: 'inventory', value }, RECORD_SCHEMAS.newest)
    const section = RECORD_SCHEMAS.decode('inventory', `${node}/numa`, text)
    expect(section).toEqual(value)
    return section.facts
  }

  const first = read('n1', '0-7')
  expect(read('n2', '0-7')).toBe(first)
  expect(read('n3', '0-3')).not.toBe(first)
})

it.each([
  ['facts first', { facts: { a: 1 }, meta: {} }],
  ['facts in the middle', { name: 'cpu', facts: { a: 1 }, meta: { b: {} } }],
  ['a nested "facts" key', { meta: { a: 1, facts: { b: 2 } }, facts: { c: 3 } }],
  ['a nested "facts" key at the end', { facts: { c: 3 }, meta: { a: 1, facts: { b: 2 } } }],
  ['"facts" inside a string', { name: ',"facts":1}}', facts: null }],
  ['no facts', { meta: {} }],
])(
  'the caching parser gives the same result as JSON.parse, twice in a row, for an inventory section with %s',
  (_, r) => {
    const parse = createSectionParser()
    const text = JSON.stringify({ v: 1, r })
    expect([parse('n1/cpu', text), parse('n2/cpu', text)]).toEqual([
      { v: 1, r },
      { v: 1, r },
    ])
  },
)

it('decoding an inventory record with malformed JSON fails with DATA_LOSS', () => {
  const damaged = () =>
    RECORD_SCHEMAS.decode('inventory', 'n1/cpu', '{"v":1,"r":{"a":1,"facts":{}}')

  expect(damaged).toThrow(expect.objectContaining({ code: 'DATA_LOSS' }))
})
