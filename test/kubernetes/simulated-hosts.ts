/** Simulated Keelson nodes that are also nodes of Kubernetes. */
import { join } from 'node:path'
import { type Program, start, until } from '../programs/index.ts'
import { type Driver, register } from './driver.ts'

/** Their names. */
export const HOSTS = ['sim-a-01', 'sim-b-01', 'sim-c-01']

/** Starts them, each with a pool. */
export async function startSimulatedHosts(driver: Driver): Promise<Program> {
  const { directory, keelson, port } = driver.keelson
  const hosts = start('keelson-sim-agent', [
    'run',
    '--data',
    join(directory, 'hosts'),
    '--server',
    `127.0.0.1:${port}`,
    '--ephemeral',
    '--join-token-file',
    join(directory, 'token'),
    '--count',
    '3',
    '--log-level',
    'error',
  ])

  for (const name of HOSTS) {
    const place = ['--node', name, '--kind', 'FILE_THIN', '--path', '/pool']
    const make = async () =>
      (await keelson('pool', 'create', 'fast', ...place)).code === 0 || undefined

    await until(name, make)
    await register(driver.kubernetes, name)
  }

  return hosts
}
