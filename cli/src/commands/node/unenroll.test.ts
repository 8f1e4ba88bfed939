import { describe, expect, it } from 'vitest'
import { requireExpectedNode } from './unenroll.ts'

describe('the identity check before unenrolling', () => {
  const refuse = (clusterId: string, node: string) => () => {
    const files = { digest: 'd1', unit: '', settings: '', isRunning: true, isCurrent: true }
    requireExpectedNode({ ...files, clusterId, node }, 'n7', 'c1')
  }

  it.each([
    ['the expected node', 'c1', 'n7'],
    ['a server that is no longer enrolled', '', ''],
  ])('accepts %s', (_, clusterId, node) => {
    expect(refuse(clusterId, node)).not.toThrow()
  })

  it.each([
    [
      'another node at the same address',
      'c1',
      'n8',
      'the server at the SSH address of node "n7" is n8',
    ],
    ['a member of another cluster', 'c2', 'n7', 'is n7 of another cluster, c2'],
  ])('refuses %s', (_, clusterId, node, message) => {
    expect(refuse(clusterId, node)).toThrow(message)
  })
})
