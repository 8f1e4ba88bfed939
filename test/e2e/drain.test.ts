/** Drains of simulated nodes that have snapshots, VM disks and cached images. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import {
  access,
  type Program,
  start,
  type TemporaryDirectory,
  temporaryDirectory,
  until,
} from '../programs/index.ts'
import { execute, type Ran } from './cluster.ts'

let directory: TemporaryDirectory
let coordinator: Program
let agents: Program
const path = (name: string) => join(directory.path, name)

function run(line: string): Promise<Ran> {
  return execute('keelson', line.split(' '), { KEELSON_CONFIG: path('config.yaml') })
}

async function keelson(line: string) {
  const ran = await run(`${line} -o json`)
  expect(ran.code, `${line}: ${ran.stderr}`).toBe(0)
  return ran.json()
}

async function nodesOf(kind: 'volume' | 'snapshot', name: string): Promise<string[]> {
  const { replicas } = (await keelson(`${kind} show ${name}`))[kind].status
  return replicas.map(({ node }: { node: string }) => node)
}

function untilVm(name: string, phase: string) {
  return until(`VM ${name} to be ${phase}`, async () => {
    const { status } = (await keelson(`vm show ${name}`)).virtualMachine
    return status.phase.endsWith(phase) ? status : undefined
  })
}

beforeAll(async () => {
  directory = await temporaryDirectory()
  const server = `127.0.0.1:${await freePort()}`
  coordinator = start('keelson-coordinator', [
    'run',
    `--data=${path('coordinator')}`,
    `--listen=${server}`,
    `--cli-context=${path('config.yaml')}`,
    '--log-level=warn',
    '--check',
  ])
  await access(path('config.yaml'))
  await until('the coordinator', async () => (await run('node list')).code === 0 || undefined)
  await writeFile(path('token'), (await keelson('cluster join-token create')).token, {
    mode: 0o600,
  })
  agents = start('keelson-sim-agent', [
    'run',
    `--data=${path('sim')}`,
    `--server=${server}`,
    `--join-token-file=${path('token')}`,
    '--count=6',
    '--racks=3',
    '--ephemeral',
    '--log-level=error',
  ])
  const nodes = await until('six nodes', async () => {
    const online = (await run('node list')).stdout.match(/^\S+(?= +Online)/gm)
    return online?.length === 6 ? online : undefined
  })
  for (const node of nodes)
    await keelson(`pool create sim --node ${node} --kind FILE_THIN --path /pool`)
})

afterAll(async () => {
  await agents?.stop()
  await coordinator?.stop()
  await directory?.[Symbol.asyncDispose]()
})

describe('a drain', () => {
  it('empties every node that has a snapshot, which still restores and rolls back', async () => {
    await keelson('volume create db --size 1GiB --replicas 3')
    await keelson('snapshot create nightly --volume db')
    const original = await nodesOf('volume', 'db')
    for (const node of original) {
      await keelson(`node drain ${node}`)
      expect(await nodesOf('volume', 'db')).not.toContain(node)
      expect(await nodesOf('snapshot', 'nightly')).not.toContain(node)
      await keelson('snapshot restore nightly --to again')
      expect(await nodesOf('volume', 'again')).toHaveLength(3)
      await keelson('volume delete again')
    }
    await keelson('snapshot rollback nightly')
    for (const node of original) await keelson(`node restore ${node}`)
  })

  it('moves the unreplicated disks of a stopped VM together, and ignores cached images', async () => {
    await keelson(
      `image create os --from https://images.example/os.qcow2 --sha256 ${'a'.repeat(64)}`,
    )
    await keelson(
      'vm create web --cpu 1 --memory 1GiB --disk 10GiB,image=os,replicas=1 --disk 1GiB,replicas=1',
    )
    const { disks, node } = await untilVm('web', 'RUNNING')
    await until(
      'the root disk',
      async () => !(await run('operation list')).stdout.includes('Running') || undefined,
    )
    const reboot = await run(`node can-reboot ${node}`)
    expect(reboot.stdout + reboot.stderr).toContain(disks[0].volume)
    expect(reboot.stdout + reboot.stderr).not.toContain('image-')
    // With DRBD 9, the running VM could also take its disks along.
    const plan = await run(`node drain ${node} --dry-run`)
    expect(plan).toMatchObject({ code: 0, stdout: expect.stringContaining('vm/web') })
    expect(plan.stdout).not.toContain('keelson vm stop')
    await keelson('vm stop web')
    await untilVm('web', 'STOPPED')
    await keelson(`node drain ${node}`)
    await keelson(`node can-reboot ${node}`)
    await keelson('vm start web')
    expect((await untilVm('web', 'RUNNING')).node).not.toBe(node)
  })
})
