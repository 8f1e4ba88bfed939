import { SERVER_MODEL_PART } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { findHardwareOutliers } from './compare.ts'

describe('hardware outliers', () => {
  const find = (...kernels: string[]) =>
    findHardwareOutliers(
      new Map(
        kernels.map((kernel, index) => [
          `n${index + 1}`,
          new Map([[SERVER_MODEL_PART, 'R660'], ...(kernel ? [['kernel', kernel] as const] : [])]),
        ]),
      ),
    )

  it('are the nodes that differ from the majority', () => {
    const usual = { machine: 'R660', part: 'kernel', usual: '6.1', count: 3, of: 5 }
    expect(find('6.1', '6.1', '6.6', '6.1', '')).toEqual([
      { node: 'n3', has: '6.6', ...usual },
      { node: 'n5', has: '-', ...usual },
    ])
  })
  it.each([[['6.1', '6.6']], [['6.1', '6.6', '6.12']], [['6.1']]])(
    'are not reported for nodes with the kernels %s, because there is no majority to differ from',
    (kernels) => {
      expect(find(...kernels)).toEqual([])
    },
  )
})
