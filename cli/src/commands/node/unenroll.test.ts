import { describe, expect, it } from 'vitest'
import { requireExpectedNode } from './unenroll.ts'

describe('the host that is to lose its agent', () => {
  const refuse = (clusterId: string, node: string) => () => {
    const files = { digest: 'd1', unit: '', settings: '', isRunning: true, isCurrent: true }
    requireExpectedNode({ ...files, clusterId, node }, 'n7', 'c1')
  }

  it.each([
    ['the one that is meant', 'c1', 'n7'],
    ['no member any more', '', ''],
  ])('may be %s', (_, clusterId, node) => {
    expect(refuse(clusterId, node)).not.toThrow()
  })

  it.each([
    [
      'another member at its address',
      'c1',
      'n8',
      'the server at the SSH address of node "n7" is n8',
    ],
    ['a member of another cluster', 'c2', 'n7', 'is n7 of another cluster, c2'],
  ])('is not %s', (_, clusterId, node, message) => {
    expect(refuse(clusterId, node)).toThrow(message)
  })
})
