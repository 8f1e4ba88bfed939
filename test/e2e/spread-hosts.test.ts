/** Hosts that reach the leader by a standby, through the real programs. */

import { freePort } from '@keelson/shared/testing'
import { expect, it } from 'vitest'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { type Cluster, createCluster } from '../programs/cluster.ts'
import { type Program, until } from '../programs/index.ts'

/** So many that some choose the standby first, whatever the ports are. */
const HOSTS = 24

interface Coordinator {
  readonly program: Program
  gauge(name: string): Promise<number | undefined>
}

async function startWithMetrics(cluster: Cluster, index: number): Promise<Coordinator> {
  const port = await freePort()
  return {
    program: cluster.startCoordinator(index, '--spread-from=0', `--metrics-listen=${port}`),
    async gauge(name) {
      const text = await fetch(`http://127.0.0.1:${port}/metrics`).then(
        (response) => response.text(),
        () => '',
      )

      const [, value] = new RegExp(`^keelson_${name} (\\d+)$`, 'm').exec(text) ?? []
      return value === undefined ? undefined : Number(value)
    },
  }
}

it('agents reconnect to the leader when the standby coordinator that relays for them hangs, and no node goes offline', async () => {
  await using etcd = await startEtcd()
  await using cluster = await createCluster({
    coordinators: 2,
    etcd: [etcd.endpoint],
    checksInvariants: false,
  })
  const { keelson } = cluster

  const leader = await startWithMetrics(cluster, 0)
  await cluster.untilServing()

  const standby = await startWithMetrics(cluster, 1)
  await until('the standby', () => standby.gauge('forwarded_sessions'))

  cluster.startSimulatedNodes(HOSTS, '--ephemeral')

  const areAllIn = async () => (await leader.gauge('agent_sessions')) === HOSTS || undefined
  await until('all hosts', areAllIn)
  expect(await standby.gauge('forwarded_sessions')).toBeGreaterThan(0)

  async function untilAllAreSeenIn(delayMs: number): Promise<void> {
    const dueAt = Date.now() + delayMs
    await until('no host to be silent', async () => {
      const { nodes } = (await keelson('node', 'list', '-o', 'json')).json()
      type Node = { readonly status: { readonly lastSeenAt: string } }
      return nodes.every(({ status }: Node) => Date.parse(status.lastSeenAt) > dueAt) || undefined
    })
  }

  standby.program.setPaused(true)

  // Longer than a host may be silent.
  await untilAllAreSeenIn(9_000)
  await standby.program.stop('SIGKILL')
  await untilAllAreSeenIn(1_000)
  await until('all hosts', areAllIn)

  const { stdout } = await keelson('event', 'list', '-o', 'json')
  expect(stdout).toContain('NodeOnline')
  expect(stdout).not.toContain('NodeOffline')
})
