/** `cluster init` killed at each step, `cluster reset`, `node add`, and growth with a witness. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { Containers } from '../containers.ts'
import { build, startFreshContainers } from '../fresh-containers.ts'

let site: Containers
let nodeFlags: string[]
let initFlags: string[]

const url = (name: string): string => site.server(name).url

async function keelson(...args: string[]): Promise<string> {
  const { code, stderr, stdout } = await site.run(args)
  expect(code, stderr).toBe(0)
  return stdout
}

async function initUntil(step: string, ...args: string[]): Promise<void> {
  const { code, stderr } = await site.run(
    ['cluster', 'init', ...args, ...initFlags],
    new RegExp(step),
  )
  expect(code, `${step}: ${stderr}`).toBeNull()
}

beforeAll(async () => {
  nodeFlags =
    `--pool-directory /mnt/pool --emulation --yes --timeout 4m --agent ${build('deploy/pack-agent')}`.split(
      ' ',
    )
  initFlags = [...nodeFlags, '--uplink', 'none', '--release', build('deploy/pack-coordinator')]
  site = await startFreshContainers(['a', 'b', 'c'])
})
afterAll(() => site?.stop())

it('finishes one server after being killed at each step', async () => {
  for (const step of [
    'installing packages',
    'setting up DRBD',
    'installing the release',
    'creating the etcd cluster',
    'starting the coordinator',
    'using the context',
    'starting the agent',
    'creating the pool',
    'creating the default network',
    'storing the defaults',
    'testing a volume',
    'backing up',
  ])
    await initUntil(step, url('a'))
  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('do not fail over')
  expect(await keelson('volume', 'list', '-o', 'name')).toBe('')
  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('nothing was changed')
})

it('resets an unfinished cluster, unless it has a volume', async () => {
  await initUntil('testing a volume', url('b'))
  const merged = await site.run(['cluster', 'init', url('a'), url('b'), ...initFlags])
  expect(merged.stderr).toContain('b: belongs to another cluster')
  await keelson('volume', 'create', 'data', '--size', '8MiB', '--timeout', '4m')
  const reset = ['cluster', 'reset', url('b'), '--yes', '--timeout', '4m']
  expect((await site.run(reset)).stderr).toContain('has the volume "data"')
  await keelson('volume', 'delete', 'data', '--timeout', '4m')
  expect(await keelson(...reset)).toBe('b was reset\n')
  expect(await site.server('b').ok('ls -d /opt/keelson* /etc/keelson/setup.json || true')).toBe('')
})

it('adds that server to the first cluster', async () => {
  const add = ['--context', 'default', 'node', 'add', url('b'), ...nodeFlags]
  expect(await keelson(...add)).toBe('node/b is ready\n')
  expect(await keelson(...add)).toBe('node/b is already set up\n')
})

it('grows to two coordinators and a witness', async () => {
  for (const step of ['learner', 'testing a volume'])
    await initUntil(step, url('a'), url('b'), '--witness', url('c'))
  const show = async (...args: string[]) => JSON.parse(await keelson(...args, '-o', 'json'))
  const { status } = await show('cluster', 'status')
  expect([status.coordinators.length, status.storeMembers.length]).toEqual([2, 3])
  expect((await show('node', 'show', 'c')).node.spec.witness).toBe(true)
  expect((await show('class', 'show', 'default')).storageClass.spec.replicas).toBe(2)
  expect(await keelson('pool', 'list', '-o', 'name')).toBe('pool/a/default\npool/b/default\n')
})
