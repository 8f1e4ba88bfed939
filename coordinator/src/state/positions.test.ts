import { describe, expect, it } from 'vitest'
import { type ClusterState, createClusterState } from './cluster-state.ts'
import { findInHistory, positionOf, positionWrites } from './positions.ts'

/** A state after one transaction in each of these terms. */
function stateAfter(terms: Iterable<string>): ClusterState {
  const state = createClusterState()
  for (const term of terms) state.apply(positionWrites(state, term), state.revision + 1)
  return state
}

describe('a history', () => {
  it('numbers its transactions across terms', () => {
    expect(positionOf(stateAfter(''))).toBeUndefined()
    expect(positionOf(stateAfter('aabbb'))).toEqual({ term: 'b', sequence: 5 })
  })

  it.each([
    ['its first transaction', 'a', 1, 'Contained'],
    ['the end of an earlier term', 'a', 2, 'Contained'],
    ['its newest transaction', 'b', 5, 'Contained'],
    ['a transaction that a rollback has cut from an earlier term', 'a', 3, 'Missing'],
    ['a transaction that is still to come', 'b', 6, 'Missing'],
    ['a term of a copy of the cluster', 'c', 4, 'Missing'],
  ])('judges %s', (_, term, sequence, expected) => {
    expect(findInHistory(stateAfter('aabbb'), { term, sequence })).toBe(expected)
  })

  it('lacks every position while it has none', () => {
    expect(findInHistory(stateAfter(''), { term: 'a', sequence: 1 })).toBe('Missing')
  })

  it('forgets its oldest terms', () => {
    const state = stateAfter(Array.from({ length: 600 }, (_, index) => `t${index + 1}`))
    expect(findInHistory(state, { term: 't100', sequence: 100 })).toBe('Forgotten')
    expect(findInHistory(state, { term: 't101', sequence: 101 })).toBe('Contained')
  })
})
