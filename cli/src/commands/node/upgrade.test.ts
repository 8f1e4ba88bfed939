import { Node, NodePhase } from '@keelson/shared/api'
import { describe, expect, it } from 'vitest'
import { sampleNode } from '../../testing/index.ts'
import { needsUpgrade } from './upgrade.ts'

describe('an agent upgrade', () => {
  const found = {
    digest: 'new',
    unit: '',
    settings: '',
    isRunning: true,
    isCurrent: true,
    clusterId: 'c1',
    node: 'n1',
  }

  const wanted = { clusterId: 'c1', digest: 'new' }

  it.each([
    ['an old agent', { digest: 'old' }, true],
    ['the new agent installed but not started', { isCurrent: false }, true],
    ['the new agent', {}, false],
  ])('for a node with %s (%j) is reported as needed: %j', (_, changes, isNeeded) => {
    expect(needsUpgrade('n1', sampleNode(), { ...found, ...changes }, wanted)).toEqual(isNeeded)
  })

  const offline = Node.fromPartial({ status: { phase: NodePhase.NODE_PHASE_OFFLINE } })
  it.each([
    ['is offline, even with the new agent', offline, 'n1', 'node/n1 is not online'],
    ['has another name', sampleNode(), 'n2', 'the server at the SSH address of node "n1" is n2'],
    [
      'is not enrolled',
      sampleNode(),
      '',
      'the server at the SSH address of node "n1" is not enrolled',
    ],
  ])('is refused for a node that %s', (_, node, name, message) => {
    expect(() => needsUpgrade('n1', node, { ...found, node: name }, wanted)).toThrow(message)
  })

  it('is refused if the server is enrolled under the same node name in another cluster', () => {
    const other = { ...found, clusterId: 'c2' }
    expect(() => needsUpgrade('n1', sampleNode(), other, wanted)).toThrow(
      'the server at the SSH address of node "n1" is n1 of another cluster, c2',
    )
  })
})
