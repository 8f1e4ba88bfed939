import { OPERATION_KINDS } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { OPERATION_TYPES } from './types.ts'

const ENDS = ['Succeeded', 'Failed', 'Cancelled']

describe('the transition table of each operation', () => {
  it.each(OPERATION_KINDS)('%s has a path from its first stage to a final phase', (kind) => {
    const { stages } = OPERATION_TYPES[kind]
    const known = Object.keys(stages)
    const reached = new Set(known.slice(0, 1))
    for (const stage of reached) {
      for (const next of Object.keys(stages[stage] ?? {})) reached.add(next)
    }

    expect([...known, ...ENDS]).toEqual(expect.arrayContaining([...reached]))
    expect(reached).toContain('Succeeded')
  })
})
