import type { DesiredReplication, Hello } from '@keelson/shared/model'
import { beforeEach, expect, it } from 'vitest'
import { nodeFindings } from '../../telemetry/findings/nodes.ts'
import { createPopulatedWorld, drbdOf, helloOf, type World } from '../../testing/index.ts'
import { deriveDesiredState } from './desired-state.ts'

const NODES = ['n0', 'n1', 'n2']
let world: World

function connect(node: string, changes: Partial<Hello>): void {
  const hello = helloOf(node, { simulated: false, ...changes })
  world.run('RecordHello', node, { hello, address: '127.0.0.1' })
}

function connectAt(node: string, address: string): void {
  connect(node, { replication: { ...drbdOf(node, 9), address } })
}

function desired(): DesiredReplication {
  return deriveDesiredState(world.state, 'n0').replicas[0]!.replication!
}

function peerAddress(): string | undefined {
  return desired().peers.find(({ node }) => node === 'n1')?.address
}

function reportedNodes(): string[] {
  const group = nodeFindings(world.state).find(({ reason }) => reason === 'NoReplicationAddress')
  return group!.cases.map(({ subject }) => subject)
}

beforeEach(() => {
  world = createPopulatedWorld()
  for (const [index, node] of NODES.entries()) connectAt(node, `192.0.2.${index + 1}`)
  const spec = {
    storageClass: '',
    pool: '',
    replicas: 3,
    nodes: NODES,
    sourceSnapshot: '',
    sizeBytes: 2 ** 30,
  }

  world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec })
})

it('a replica keeps quorum enabled and keeps all its peers configured when a peer node boots without DRBD', () => {
  const before = desired()
  connect('n1', { capabilities: ['file'] })
  expect(desired().quorum).toBe(true)
  expect(desired().peers.map(({ nodeId }) => nodeId)).toEqual(
    before.peers.map(({ nodeId }) => nodeId),
  )
  connectAt('n1', '192.0.2.2')
  expect(desired()).toEqual(before)
})

it.each(['127.0.0.1', '0.0.0.0', '::1', '::'])(
  'if a node reports the unusable address %s, its DRBD peers are never told to connect to that address',
  (address) => {
    connectAt('n1', address)
    expect(peerAddress()).toBe('192.0.2.2')

    // The record loses its earlier address.
    connect('n1', { capabilities: ['file'] })
    connectAt('n1', address)
    expect(peerAddress()).toMatch(/^203\.0\.113\./)
    expect(reportedNodes()).toEqual(['node/n1'])
    connectAt('n0', '2001:db8::1')
    expect(peerAddress()).toMatch(/^100::/)

    connectAt('n1', '2001:db8::2')
    expect(peerAddress()).toBe('2001:db8::2')
    expect(reportedNodes()).toEqual([])
  },
)
