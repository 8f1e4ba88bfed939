/** Power commands, waits, maintenance mode, contexts and input as people write it. */
import { readFile, stat, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import { type Cluster, startCluster } from './cluster.ts'

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster()
  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')
  await cluster.ok('vm create web --cpu 1 --memory 4G --count 2 --label app=shop --wait')
})
afterAll(() => cluster[Symbol.asyncDispose]())

async function phases(): Promise<string[]> {
  const vms = [await cluster.show('vm', 'web-1'), await cluster.show('vm', 'web-2')]
  return vms.map(({ status }) => status.phase.replace('VIRTUAL_MACHINE_PHASE_', ''))
}

/** What a user at a terminal sees on stderr, who declines every prompt. */
async function atTerminal(line: string): Promise<string> {
  const env = { KEELSON_CONFIG: cluster.config }
  const terminal = createTestTerminal({ env, isTTY: true, answer: 'n' })
  await runCli(line.split(' '), terminal)
  return terminal.output.stderr
}

it('stops and starts several VMs, and carries on after a failure', async () => {
  expect(await atTerminal('vm stop -l app=shop')).toContain('nothing was stopped')
  expect(await phases()).toEqual(['RUNNING', 'RUNNING'])

  await cluster.ok('vm stop -l app=shop --wait')
  expect(await phases()).toEqual(['STOPPED', 'STOPPED'])

  expect(await cluster.run('vm start web-1 nope web-2 --wait')).toMatchObject({
    code: 7,
    stderr: expect.stringContaining('1 of 3 failed'),
  })
  expect(await phases()).toEqual(['RUNNING', 'RUNNING'])
})

it('restarts a VM only once if the command names it twice', async () => {
  const { starts = 0 } = (await cluster.show('vm', 'web-1')).status
  await cluster.ok('vm reboot web-1 web-1')
  expect((await cluster.show('vm', 'web-1')).status.starts).toBe(starts + 1)
})

it('"vm stop" returns at once without --wait, and "vm wait" waits for the requested state', async () => {
  expect(await cluster.ok('vm stop web-2')).toContain('Stopping')
  expect(await cluster.ok('vm wait web-2 --for stopped')).toContain('Stopped')

  // On a busy machine, the timeout can pass before the CLI has connected.
  await expect
    .poll(() => cluster.run('vm wait web-2 --timeout 200ms'))
    .toMatchObject({ code: 5, stderr: expect.stringContaining('is not running after') })

  await cluster.ok('volume create scratch --size 1GiB --no-wait')
  expect(await cluster.ok('volume wait scratch')).toContain('Ready')
  await cluster.ok('volume delete scratch --no-wait')
  await cluster.ok('volume wait scratch --for deleted')
  expect((await cluster.run('volume wait scratch')).code).toBe(7)
})

it('keeps replicas on a node in maintenance mode', async () => {
  await cluster.ok('volume create kept --size 1GiB')
  await cluster.ok('node maintenance enable sim-a-01 --duration 1h')
  expect(await cluster.ok('node list sim-a-01')).toContain('maintenance')
  expect((await cluster.show('volume', 'kept')).status.replicas).toMatchObject([
    { node: 'sim-a-01' },
  ])

  await cluster.ok('node maintenance disable sim-a-01 --leave-vms')
  expect(await cluster.ok('node list sim-a-01')).not.toContain('maintenance')
})

it('sets and removes the display name and description of a VM', async () => {
  await cluster.ok('vm update web-1 --display-name Shop --description one\ntwo')
  expect(await cluster.ok('vm show web-1')).toMatch(/Display name: +Shop\n.*\n {2}one\n {2}two\n/s)

  await cluster.ok('vm update web-1 --display-name=')

  const removal = 'virtualMachine: { meta: { name: web-1 }, spec: { description: null } }'
  await cluster.ok('apply', removal)
  await cluster.ok('diff', removal)
  await cluster.ok('diff', removal.replace('null', '""'))
  expect(await cluster.ok('vm show web-1')).not.toMatch(/Display name|Description/)
})

it('keeps unquoted text in a manifest as typed, and still parses numbers', async () => {
  const spec = '{ displayName: 2.50, priority: 0x10, compute: { vcpus: 2.0, memoryBytes: 4G } }'
  const labels =
    '{ version: 1.10, site: 0421, commit: 12e3, live: True, 1.0: a, 1.00: b, null: 010, ok: yes, day: 2026-12-01 }'

  const manifest = `virtualMachine: { meta: { name: 007, labels: ${labels} }, spec: ${spec} }`
  await cluster.ok('apply', manifest)
  await cluster.ok('diff', manifest)
  await cluster.ok('vm create from-file', spec)

  expect((await cluster.show('vm', '007')).meta.labels).toEqual({
    version: '1.10',
    site: '0421',
    commit: '12e3',
    live: 'True',
    '1.0': 'a',
    '1.00': 'b',
    null: '010',
    ok: 'yes',
    day: '2026-12-01',
  })

  for (const name of ['007', 'from-file']) {
    expect((await cluster.show('vm', name)).spec).toMatchObject({
      displayName: '2.50',
      priority: 16,
      compute: { vcpus: 2, memoryBytes: String(2 ** 32) },
    })
  }
})

it.each([
  ['vm create a --cpu 1 --memory 4096', 2, '4096MiB'],
  ['vm create a --cpu 1 --memory 16384M', 0, '16384MiB'],
  ['tenant create a --memory 64', 2, '64GiB'],
  ['tenant create a --memory 64G', 0, '64GiB'],
  ['tenant create a --storage 500', 2, '500GiB'],
  ['volume create a --size 10', 2, '10GiB'],
  ['node drain sim-a-01 --bandwidth 100', 2, '100MiB'],
])('"%s" exits with %i and suggests %s', async (line, code, likely) => {
  expect(await cluster.run(`${line} --dry-run`)).toMatchObject({
    code,
    stderr: expect.stringContaining(`did you mean ${likely}?`),
  })
})

it('refuses a tenant that does not exist, and a parent that nobody named', async () => {
  for (const [line, advice] of [
    ['volume create a --size 1GiB --tenant shpo', 'keelson tenant create shpo\n'],
    ['volume create shpo/a --size 1GiB', 'keelson tenant create shpo\n'],
    ['tenant create blue-sky', 'keelson tenant create blue-sky --parent blue\n'],
    ['tenant create blue-sky --parent blue', 'keelson tenant create blue\n'],
  ] as const) {
    const { code, stderr } = await cluster.run(line)
    expect(stderr, line).toContain(advice)
    expect(code, line).not.toBe(0)
  }

  expect(await cluster.ok('tenant list')).not.toMatch(/shpo|blue/)
})

it('creates, uses and deletes a context', async () => {
  const original = await readFile(cluster.config, 'utf8')
  const { context } = JSON.parse(await cluster.ok('context show -o json'))
  const { token } = JSON.parse(
    await cluster.ok('cluster token create --user grace --role viewer -o json'),
  )

  await writeFile(join(dirname(cluster.config), 'ca.pem'), await cluster.ok('cluster ca export'))

  const create = `context create 2 --server ${context.servers} --ca ca.pem`
  await cluster.ok(create, undefined, token)
  expect((await cluster.run(create)).code).toBe(6)
  expect(await cluster.ok('whoami')).not.toContain('grace')
  expect(await cluster.ok('context list -o json')).not.toContain('kut.')

  await cluster.ok('context use 2')
  expect(await cluster.ok('whoami')).toContain('grace')
  expect((await cluster.run('context use nope')).code).toBe(2)
  expect((await cluster.run('context delete 2 -y')).code).toBe(6)

  await cluster.ok(`context use ${context.name}`)
  expect(await atTerminal('context delete 2')).toContain('nothing was deleted')
  await cluster.ok('context delete 2 -y')
  expect(parse(await readFile(cluster.config, 'utf8'))).toEqual(parse(original))
  expect((await stat(cluster.config)).mode & 0o777).toBe(0o600)
})
