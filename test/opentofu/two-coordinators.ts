/** Two coordinator processes on one etcd, and three simulated nodes with a pool each. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createEtcdClient, findLeader } from '@keelson/coordinator/store'
import { freePort } from '@keelson/shared/testing'
import { expect, vi } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { access, type Program, start, temporaryDirectory, until } from '../programs/index.ts'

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
  const { path } = cleanup.use(await temporaryDirectory())
  const { endpoint } = cleanup.use(await startEtcd())
  const etcd = cleanup.adopt(await createEtcdClient({ endpoints: [endpoint] }), (one) =>
    one.close(),
  )
  const config = join(path, 'config.yaml')
  const ports = [await freePort(), await freePort()]
  const servers = ports.map((port) => `127.0.0.1:${port}`).join()

  function run(program: string, flags: string): Program {
    const running = start(program, `run --log-level error ${flags}`.split(' '))
    return cleanup.adopt(running, (one) => one.stop('SIGKILL'))
  }
  async function attempt(line: string): Promise<string> {
    const terminal = createTestTerminal({ env: { KEELSON_CONFIG: config } })
    expect(await runCli(line.split(' '), terminal), terminal.output.stderr).toBe(0)
    return terminal.output.stdout
  }
  const ok = (line: string): Promise<string> =>
    vi.waitFor(() => attempt(line), { interval: 2_000, timeout: 300_000 })

  const coordinators = new Map<number, Program>()
  for (const port of ports) {
    const own = `--data ${path}/${port} --listen 127.0.0.1:${port}`
    const shared = `--lease-seconds 10 --servers ${servers} --store etcd://${endpoint}`
    const context = `--cli-context ${port === ports[0] ? config : ''}`
    coordinators.set(port, run('keelson-coordinator', `${own} ${shared} ${context}`))
    await access(config)
  }
  const { token } = JSON.parse(await ok('cluster join-token create -o json'))
  await writeFile(join(path, 'token'), token, { mode: 0o600 })
  const nodes = `--count 3 --racks 3 --ephemeral --data ${path}/nodes`
  run('keelson-sim-agent', `${nodes} --server ${servers} --join-token-file ${path}/token`)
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
      await coordinators.get(Number(address.split(':').at(-1)))!.stop('SIGKILL')
    },
    [Symbol.asyncDispose]: () => started.disposeAsync(),
  }
}
