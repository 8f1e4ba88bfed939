import type { Dimm } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { modulesByNumaNode } from './memory-modules.ts'

const sides = (nodeCount: number, ...locators: readonly string[]) =>
  modulesByNumaNode(
    locators.map((locator): Dimm => ({ locator })),
    nodeCount,
  ).map((side) => side.map(({ locator }) => locator))

it.each([
  [
    'letters',
    2,
    ['A1', 'B1', 'A2', 'B2'],
    [
      ['A1', 'A2'],
      ['B1', 'B2'],
    ],
  ],
  ['numbers', 2, ['PROC 2 DIMM 1', 'PROC 1 DIMM 1'], [['PROC 1 DIMM 1'], ['PROC 2 DIMM 1']]],
  ['ports', 2, ['P0-DIMMA1', 'P1-DIMMA1'], [['P0-DIMMA1'], ['P1-DIMMA1']]],
  ['channels of one processor', 1, ['A1', 'B1'], [['A1', 'B1']]],
  ['more letters than processors', 2, ['A1', 'B1', 'C1'], [['A1', 'B1', 'C1']]],
  ['no socket information', 2, ['DIMM 0', 'DIMM 1'], [['DIMM 0', 'DIMM 1']]],
])(
  'groups DIMMs by CPU socket where their slot names allow it (case: %s)',
  (_, nodeCount, locators, expected) => {
    expect(sides(nodeCount, ...locators)).toEqual(expected)
  },
)
