/**
 * What holds for every kind that users make, through the real coordinator and simulated hosts: it
 * comes back from its own YAML, and is found, labelled, sorted and changed like all others. A kind
 * added later is one line in the table.
 */

import { writeFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { runCli } from '../../cli/src/app/index.ts'
import { createTestTerminal, type TestTerminalOptions } from '../../cli/src/testing/index.ts'
import { type StartedCluster, startCluster } from '../programs/cluster.ts'

/** Each kind with its name and the command that makes one; what one needs stands above it. */
const KINDS: readonly (readonly [kind: string, name: string, make: string])[] = [
  ['bridge', 'sim-a-01/br-vms', 'bridge create br-vms --node sim-a-01'],
  ['network', 'lan', 'network create lan --subnet 10.1.0.0/24 --physical out --vlan 5'],
  ['class', 'gold', 'class create gold --replicas 1 --kind FILE_THIN'],
  ['profile', 'generic-x86', 'apply -f profile.yaml'],
  ['pool', 'sim-a-01/more', 'pool create more --node sim-a-01 --kind FILE_THIN --path /more'],
  ['volume', 'data', 'volume create data --size 1GiB --class gold'],
  ['snapshot', 'monday', 'snapshot create monday --volume base'],
  ['vm', 'web', 'vm create web --cpu 1 --memory 1GiB --volume base'],
]

let cluster: StartedCluster
const path = (name: string): string => cluster.path(name)

async function keelson(line: string, options: TestTerminalOptions = {}) {
  const env = { KEELSON_CONFIG: path('config.yaml') }
  const terminal = createTestTerminal({ directory: cluster.directory, env, ...options })
  const code = await runCli(line.split(' '), terminal)
  return { code, ...terminal.output }
}

/** What a command printed, which has to succeed. */
async function answer(line: string, options?: TestTerminalOptions): Promise<string> {
  const { code, stderr, stdout } = await keelson(line, options)
  expect([line, code, stderr]).toEqual([line, 0, expect.any(String)])
  return stdout
}

beforeAll(async () => {
  cluster = await startCluster()
  cluster.startSimulatedNodes(2, '--racks=2', '--ephemeral')
  await cluster.untilOnline(2)
  await answer('pool create sim --node sim-a-01 --kind FILE_THIN --path /pool')
  await answer('volume create base --size 1GiB')
  await writeFile(path('profile.yaml'), await answer('profile show generic-x86'))
})

afterAll(() => cluster?.[Symbol.asyncDispose]())

describe.each(KINDS)('%s', (kind, name, make) => {
  it('is recreated by applying the output of its "show -o yaml" command', async () => {
    await answer(make)
    await answer(`${kind} label ${name} tier=gold`)
    await writeFile(path('one.yaml'), await answer(`${kind} show ${name} -o yaml`))
    expect(await answer(`${kind} rm ${name}`)).toContain(`${kind}/${name} deleted`)
    expect(await keelson('diff -f one.yaml')).toMatchObject({
      code: 10,
      stdout: `+ ${kind}/${name}\n`,
    })
    expect(await answer('apply -f one.yaml')).toBe(`${kind}/${name} created\n`)
    expect(await answer('diff -f one.yaml')).toBe('')
  })

  it('supports label selectors, sorting and output formats', async () => {
    await writeFile(path('all.yaml'), await answer(`${kind} list -l tier=gold -o yaml`))
    expect(await answer('diff -f all.yaml')).toBe('')

    const names = await answer(`${kind} list -o name --sort-by meta.createdAt`)
    expect(names.trimEnd().split('\n').at(-1)).toBe(`${kind}/${name}`)
    expect(await answer(`${kind} show -l tier=gold -o name`)).toBe(`${kind}/${name}\n`)

    const tried = await answer(`${kind} delete -l tier=gold --dry-run`)
    expect(tried).toBe(`${kind}/${name} would be deleted\n`)
  })

  it('is updated by the edit command only if the text has changed', async () => {
    expect(await answer(`${kind} edit ${name}`)).toContain('was left as it was')
    const edit = (text: string) => text.replace('tier: gold', 'tier: silver')
    const changed = await answer(`${kind} edit ${name}`, { edit })
    expect(changed).toBe(`${kind}/${name} changed: meta.labels.tier gold → silver\n`)
    expect(await answer(`${kind} list -l tier=silver -o name`)).toBe(`${kind}/${name}\n`)
  })
})

it('"keelson apply" creates a VM\'s volumes together with the VM, even if their manifests come before the VM\'s', async () => {
  await answer('vm create box --cpu 1 --memory 1GiB --disk 1GiB')
  await writeFile(path('box.yaml'), await answer('vm show box -o yaml'))
  await writeFile(path('volumes.yaml'), await answer('volume list -o yaml'))
  await answer('vm delete box')

  // The node removes the volumes after the VM is gone.
  await expect.poll(() => answer('volume list -o name')).not.toContain('box-root')

  const files = '-f volumes.yaml -f box.yaml'
  expect(await keelson(`diff ${files}`)).toMatchObject({ code: 10 })
  expect(await answer(`apply ${files}`)).toContain('volume/box-root is created with vm/box\n')
  expect(await answer(`diff ${files}`)).toBe('')
})

it("the edit command changes a storage class's replica count, but not its file system", async () => {
  const edit = (from: string, to: string) => ({ edit: (text: string) => text.replace(from, to) })
  const changed = await answer('class edit gold', edit('replicas: 1', 'replicas: 2'))
  expect(changed).toBe('class/gold changed: spec.replicas 1 → 2\n')
  const refused = await keelson('class edit gold', edit('replicas: 2', 'filesystem: ext4'))
  expect(refused).toMatchObject({ code: 6, stderr: expect.stringContaining('it cannot change') })
})

it('"keelson apply" changes nothing if one resource is refused', async () => {
  const volumes = [
    { meta: { name: 'one-more' }, spec: { sizeBytes: 2 ** 30 } },
    { meta: { name: 'base' }, spec: { sizeBytes: 2 ** 20 } },
  ]

  await writeFile(path('smaller.json'), JSON.stringify({ volumes }))
  const { code, stderr } = await keelson('apply -f smaller.json')
  expect([code, stderr]).toEqual([2, expect.stringContaining('it cannot shrink')])
  expect(await answer('volume list -o name')).not.toContain('one-more')
})
