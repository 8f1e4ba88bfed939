import { ClusterStatus, ListNodesResponse, Node, NodePhase } from '@keelson/shared/api'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../../testing/index.ts'
import { requireUpgradeWindow } from './upgrade-window.ts'

const { version: PREVIOUS } = PREVIOUS_RELEASE
const OLD = '0.4.0'

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

const member = (version: string) => [{ address: 'b:7443', version }]

const statusWith = (changes: object) =>
  ClusterStatus.fromPartial({ version: PREVIOUS, leader: 'a:7443', ...changes })

const nodeWith = (agentVersion: string) =>
  Node.fromPartial({
    meta: { name: 'n1' },
    status: { agentVersion, phase: NodePhase.NODE_PHASE_OFFLINE },
  })

it.each([
  ['cluster upgrade', { version: OLD }, OLD, 'coordinator a:7443 runs', 'cluster upgrade'],
  ['cluster upgrade', { coordinators: member(OLD) }, '', 'b:7443 runs', 'cluster upgrade'],
  ['cluster upgrade', { missingCoordinators: member(OLD) }, '', 'b:7443 runs', 'cluster upgrade'],
  ['cluster upgrade --no-agents', {}, OLD, 'node/n1 runs agent', 'node upgrade n1'],
  ['node upgrade n1', { version: OLD }, OLD, 'coordinator a:7443 runs', 'cluster upgrade'],
])(
  '"%s" refuses %j with agent "%s" before any login',
  async (line, changes, agent, who, remedy) => {
    const nodes = [nodeWith(agent)]
    cluster.services = {
      cluster: { getClusterStatus: async () => ({ status: statusWith(changes) }) },
      nodes: { listNodes: async () => ListNodesResponse.fromPartial({ nodes }) },
    }

    const { code, stderr } = await cluster.run(line)

    expect(code).not.toBe(0)
    expect(stderr).toContain(`upgrade to ${PREVIOUS} first`)
    expect(stderr).toContain(`${who} ${OLD}`)
    expect(stderr).toContain(`with the CLI of ${PREVIOUS}, run: keelson ${remedy}`)
  },
)

it.each([PREVIOUS, '0.100.0', '10.0.0', ''])('accepts a node with agent "%s"', (version) => {
  expect(() => requireUpgradeWindow(statusWith({}), [nodeWith(version)])).not.toThrow()
})

it.each(['RestoreAwaitsNode', 'RestoreHoldsDeletions', 'VmUnmanaged'])(
  '"cluster upgrade" refuses before any login while a restore is open with %s',
  async (reason) => {
    const findings = [{ reason, summary: 'It waits', command: 'keelson cluster deletions list' }]
    cluster.services = {
      cluster: { getClusterStatus: async () => ({ status: statusWith({ findings }) }) },
      nodes: { listNodes: async () => ListNodesResponse.fromPartial({}) },
    }

    const { code, stderr } = await cluster.run('cluster upgrade')

    expect(code).not.toBe(0)
    expect(stderr).toContain('It waits: keelson cluster deletions list')
    expect(stderr).toContain(`use the CLI of ${PREVIOUS}`)
  },
)
