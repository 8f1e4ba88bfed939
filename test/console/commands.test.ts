/** The commands that the console copies send the requests that they are derived from. */

import { execFileSync } from 'node:child_process'
import { hash } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import * as api from '@keelson/shared/api'
import { messagesOf } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { expandEnumNames, typeOf } from '@keelson/shared/fields'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal } from '../../cli/src/testing/index.ts'
import { type Cluster, startCluster } from '../manifests/cluster.ts'

// The console is compiled for browsers, so its types are not available here.
const commands = '../../console/src/commands/index.ts'
const { COMMANDS, commandFor } = await import(commands)

const caught = vi.hoisted(() => ({ method: '', request: undefined as object | undefined }))

// Another test file may have loaded the original in this worker, and the next one needs it too.
vi.hoisted(() => vi.resetModules())
afterAll(() => {
  vi.doUnmock('../../cli/src/client/client.ts')
  vi.resetModules()
})

// Catches the first request of one method, and sends all others.
vi.mock('../../cli/src/client/client.ts', async (importOriginal) => {
  const original = await importOriginal<typeof import('../../cli/src/client/client.ts')>()

  const createClient: typeof original.createClient = (target, options) => {
    const client = original.createClient(target, options)

    const catching =
      (call: (...args: never[]) => Promise<unknown>) =>
      async (method: { path: string }, request: object, ...rest: unknown[]) => {
        if (!method.path.endsWith(`/${caught.method}`)) {
          return Reflect.apply(call, client, [method, request, ...rest])
        }

        caught.request ??= request
        throw new KeelsonError('FAILED_PRECONDITION', 'caught')
      }

    return { ...client, call: catching(client.call), callOnce: catching(client.callOnce) } as never
  }

  return { ...original, createClient }
})

const KEY = 'a'.repeat(64)

/** Values by the last part of a field's path. Any other text is "x", which names each resource. */
const SAMPLES: Readonly<Record<string, unknown>> = {
  apiServer: 'https://api.example.net:6443',
  cpuMillis: 4_000,
  memoryBytes: 2 ** 31,
  node: 'sim-a-01',
  nodes: ['sim-a-01', 'sim-b-01'],
  offNodes: ['sim-a-01'],
  overcommitPercent: 150,
  recoveryKey: KEY,
  replicas: 2,
  role: 'viewer',
  runPolicy: 'RerunOnFailure',
  sha256: hash('sha256', 'x'),
  sizeBytes: 2 ** 32,
  storageBytes: 2 ** 40,
  uses: 1,
  validForSeconds: 7 * 86_400,
  vcpus: 2,
  virtualMachines: 5,
  withoutNodes: ['sim-a-01'],
}

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster()

  for (const command of [
    ...['a', 'b', 'c'].map(
      (rack) => `pool create x --node sim-${rack}-01 --kind FILE_THIN --path /x`,
    ),
    'tenant create x',
    'volume create x --size 1GiB --replicas 2',
    'network create x --subnet 10.1.0.0/24',
    'vm create x --cpu 1 --memory 1GiB --volume x --network x',
    'vm create manual --cpu 1 --memory 1GiB',
    'vm update manual --run-policy manual',
    `image create x --from http://127.0.0.1/os --sha256 ${KEY}`,
    'backup-target create x --location /mnt/commands --save-key saved.key',
    'backup create x --vm x --target x',
    'notification-target create x --url http://127.0.0.1:1/',
  ]) {
    await cluster.ok(command)
  }
})

afterAll(() => cluster?.[Symbol.asyncDispose]())

/** Runs a command as a shell passes it, and returns its first request of that method in JSON. */
async function requestOf(method: string, command: string): Promise<Record<string, unknown>> {
  const directory = dirname(cluster.config)
  const script = `keelson() { cat >input; printf '%s\\0' "$@"; }\n${command}`
  const words = execFileSync('sh', ['-c', script], { cwd: directory, encoding: 'utf8', input: '' })
  const args = words.split('\0').slice(0, -1)

  Object.assign(caught, { method, request: undefined })
  const terminal = createTestTerminal({ directory, env: { KEELSON_CONFIG: cluster.config } })
  await runCli(
    args.map((word) => (word === '-' ? 'input' : word.replace(/^x\.password$/, `${directory}/$&`))),
    terminal,
  )
  caught.method = ''

  expect(caught.request, `${command}\n${terminal.output.stderr}`).toBeDefined()
  return messagesOf({ path: method }).request.toJSON(caught.request!) as Record<string, unknown>
}

function sampleOf(method: string, path: string): unknown {
  const steps = path.split('.')
  const type = steps
    .slice(0, -1)
    .reduce((message, step) => message.field[step]!.message!, typeOf(`keelson.v1.${method}Request`))

  return SAMPLES[steps.at(-1)!] ?? (type.field[steps.at(-1)!]!.scalar === 8 ? true : 'x')
}

function nest(leaves: Record<string, unknown>): Record<string, unknown> {
  const request: Record<string, unknown> = {}
  for (const [path, value] of Object.entries(leaves)) {
    const steps = path.split('.')
    let parent = request
    for (const step of steps.slice(0, -1)) {
      parent[step] ??= {}
      parent = parent[step] as typeof request
    }

    parent[steps.at(-1)!] = value
  }

  return request
}

function normalized(method: string, request: object): Record<string, unknown> {
  const { request: message } = messagesOf({ path: method })
  const expanded = expandEnumNames(`keelson.v1.${method}Request`, request)
  return message.toJSON(message.fromJSON(expanded)) as Record<string, unknown>
}

/** Fields that a command takes only one of. */
const ALTERNATIVES = ['app', 'volume', 'spec.storageClass']

const forms = Object.entries(COMMANDS as Record<string, Record<string, never>[]>).flatMap(
  ([method, all]) => all.map((form) => [form.command as unknown as string, method, form] as const),
)

it.each(forms)('%s sends the request %s that it is derived from', async (verb, method, form) => {
  const {
    args = [],
    files = {},
    flags = {},
    implies = {},
    supplies = [],
  } = form as never as {
    args?: string[]
    files?: Record<string, [string, string]>
    flags?: Record<string, string>
    implies?: object
    supplies?: string[]
  }

  const paths = [...args, ...Object.values(flags).filter((path) => !ALTERNATIVES.includes(path))]
  const leaves = Object.fromEntries(paths.map((path) => [path, sampleOf(method, path)]))
  if (method.endsWith('Snapshot') && Object.values(flags).includes('volume')) leaves.volume = 'x'
  if (method === 'StartCluster') await cluster.ok('api ShutDownCluster')
  if (method === 'PowerVirtualMachine') leaves.name = 'manual'
  if (method.endsWith('Node') || method === 'SetNodePower') leaves.name = 'sim-a-01'

  const fromFiles = Object.keys(files).slice(0, 1)
  for (const path of fromFiles) {
    leaves[path] = sampleOf(method, path)
    writeFileSync(
      join(dirname(cluster.config), `x.${files[path]![1]}`),
      path === 'spec.sha256' ? 'x' : String(leaves[path]),
    )
  }

  const request = nest({ ...leaves, ...implies })
  const command: string = commandFor(method, request)
  expect(command).toContain(`keelson ${verb}`)

  // Without --dry-run, this command repeats its request until the cluster accepts it.
  const copied = method === 'StartCluster' ? `${command} --dry-run` : command
  const { dryRun, expectedGeneration, expectedResourceVersion, expectedUid, requestId, ...sent } =
    await requestOf(method, copied)

  for (const name of supplies) delete sent[name]

  // The CLI sends some optional fields as zero, and the whole spec that it has read.
  const { specPatch, ...others } = normalized(method, request)
  for (const [name, value] of Object.entries(sent)) {
    if (!(name in others) && [0, '0', false].includes(value as never)) delete sent[name]
  }

  const patch = sent.specPatch ? { specPatch } : { spec: specPatch }
  if (specPatch) expect(sent, command).toMatchObject({ ...others, ...patch })
  else expect(sent, command).toEqual(others)
})

it.each([
  ['UpdateRouter', { name: 'x', updateMask: 'exit,networks', specPatch: { networks: ["it's"] } }],
  ['UpdateTenant', { name: 'x', updateMask: 'quota.cpuMillis', specPatch: { quota: {} } }],
  ['RescueVirtualMachine', { name: 'x', image: 'x', sshKeys: ['ssh-ed25519 $(id)\nEOF'] }],
  ['UpdateLabels', { kind: 'vm', name: 'x', setLabels: { a: 'b' }, removeLabels: ['c'] }],
  ['UpdateSettings', { values: { 'network.transit-encryption': 'off' } }],
  ['DrainDisk', { node: 'sim-a-01', disk: 'sdb' }],
  ['CreateRouter', { name: 'edge', labels: { a: 'b' }, spec: { networks: ['x'] } }],
])('a request of %s that the table does not express is copied whole', async (method, request) => {
  const { dryRun, ...sent } = await requestOf(method, commandFor(method, request))
  expect(sent).toEqual(normalized(method, request))
})

it('no command contains a secret', () => {
  const secrets = [
    ['SetOidcSettings', { settings: { issuer: 'https://sso' }, clientSecret: 'hunter2' }],
    ['ResetVirtualMachinePassword', { name: 'x', user: 'root', password: 'hunter2' }],
    ['SetBackupTargetSecrets', { name: 'x', secretAccessKey: 'hunter2', unknown: 'field' }],
    ['SetNotificationTargetSecrets', { name: 'x', secretPath: 'hunter2' }],
  ] as const

  for (const [method, request] of secrets) {
    expect(api).toHaveProperty(`${method}Request`)
    expect(commandFor(method, request)).not.toContain('hunter2')
  }
})
