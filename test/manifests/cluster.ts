/** The real coordinator, three simulated nodes and the CLI, all in the test's process. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createLogger } from '@keelson/shared/logging'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { expect } from 'vitest'
import { parseSimInvocation, startSimulation } from '../../agent/src/sim/index.ts'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal, type Outcome } from '../../cli/src/testing/index.ts'
import { createCoordinatorTestbed } from '../../coordinator/src/server/coordinator-fixture.ts'
import { until } from '../programs/index.ts'

/** A cluster with the nodes sim-a-01, sim-b-01 and sim-c-01, and nothing else. */
export interface Cluster extends AsyncDisposable {
  /** The CLI's context file. */
  readonly config: string
  /** Runs a command; `manifest` is passed with -f, and `token` replaces the administrator's. */
  run(line: string, manifest?: string, token?: string): Promise<Outcome>
  /** The output of a command that has to succeed. */
  ok(line: string, manifest?: string, token?: string): Promise<string>
  /** A resource in proto3 JSON. */
  // biome-ignore lint/suspicious/noExplicitAny: each kind has its own fields.
  show(noun: string, name: string): Promise<any>
}

/** Starts one on a free loopback port. */
export async function startCluster(): Promise<Cluster> {
  const testbed = createCoordinatorTestbed()
  const path = (name: string): string => join(testbed.path, name)
  const log = createLogger({ process: 'coordinator', level: 'error' })
  const parts = { clock: systemClock, rng: systemRng, log }
  const coordinator = await testbed.start(
    'coordinator',
    '--check',
    `--cli-context=${testbed.contextFile}`,
  )

  const run: Cluster['run'] = async (line, manifest, token) => {
    if (manifest) await writeFile(path('manifest.yaml'), manifest)

    const env = { KEELSON_CONFIG: path('config.yaml'), ...(token && { KEELSON_TOKEN: token }) }
    const terminal = createTestTerminal({ directory: testbed.path, env })
    const code = await runCli(`${line}${manifest ? ' -f manifest.yaml' : ''}`.split(' '), terminal)
    return { code, ...terminal.output }
  }

  const ok: Cluster['ok'] = async (line, manifest, token) => {
    const { code, stderr, stdout } = await run(line, manifest, token)
    expect(code, `${line}\n${stdout}${stderr}`).toBe(0)
    return stdout
  }

  const { token } = JSON.parse(await ok('cluster join-token create -o json'))
  await writeFile(path('token'), token, { mode: 0o600 })

  const nodes = `run --count 3 --racks 3 --ephemeral --server 127.0.0.1:${coordinator.port}`
  const sim = parseSimInvocation(
    [...nodes.split(' '), '--data', path('sim'), '--join-token-file', path('token')],
    {},
  )
  if (sim.command !== 'run') throw new Error('not a run')

  const simulation = await startSimulation(sim.options, parts)
  for (const { name } of simulation.hosts) {
    const probe = `vm create probe --cpu 1 --memory 1GiB --node ${name} --dry-run`
    await until(`the inventory of ${name}`, async () => (await run(probe)).code === 0 || undefined)
  }

  return {
    config: path('config.yaml'),
    run,
    ok,
    show: async (noun, name) =>
      Object.values(JSON.parse(await ok(`${noun} show ${name} -o json`)))[0],
    async [Symbol.asyncDispose]() {
      await simulation.stop()
      await coordinator.stop()
      testbed.remove()
    },
  }
}
