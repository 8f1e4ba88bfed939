/** Two coordinator processes on one etcd, and three simulated nodes with a pool each. */

import { createEtcdClient, findLeader } from '@keelson/coordinator/store'
import { expect, vi } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { startCluster } from '../programs/cluster.ts'
import { until } from '../programs/index.ts'

/** The running cluster. */
export interface TwoCoordinators extends AsyncDisposable {
  /** The CLI's context file, which lists both coordinators. */
  readonly config: string
  /** The output of a command, which is repeated until it succeeds. */
  ok(line: string): Promise<string>
  /** Sends SIGKILL. */
  killLeader(): Promise<void>
}

/** Starts it on free loopback ports. */
export async function startTwoCoordinators(): Promise<TwoCoordinators> {
  await using cleanup = new AsyncDisposableStack()
  const { endpoint } = cleanup.use(await startEtcd())
  const etcd = cleanup.adopt(await createEtcdClient({ endpoints: [endpoint] }), (one) =>
    one.close(),
  )

  const { config, coordinators, servers, startSimulatedNodes } = cleanup.use(
    await startCluster({
      coordinators: 2,
      etcd: [endpoint],
      flags: ['--lease-seconds=10'],
      checksInvariants: false,
    }),
  )

  async function attempt(line: string): Promise<string> {
    const terminal = createTestTerminal({ env: { KEELSON_CONFIG: config } })
    expect(await runCli(line.split(' '), terminal), terminal.output.stderr).toBe(0)
    return terminal.output.stdout
  }

  const ok = (line: string): Promise<string> =>
    vi.waitFor(() => attempt(line), { interval: 2_000, timeout: 300_000 })

  startSimulatedNodes(3, '--ephemeral')

  for (const rack of 'abc') {
    await ok(`vm create probe --cpu 1 --memory 1GiB --node sim-${rack}-01 --dry-run`)
    await ok(`pool create local --node sim-${rack}-01 --kind FILE_THIN --path /pool`)
  }

  const started = cleanup.move()
  return {
    config,
    ok,
    async killLeader() {
      const address = await until('a leader', () => findLeader(etcd))
      await coordinators[servers.indexOf(address)]!.stop('SIGKILL')
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  }
}
