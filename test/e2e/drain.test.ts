/** Drains of simulated nodes that have snapshots, VM disks and cached images. */

import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type StartedCluster, startCluster } from '../programs/cluster.ts'
import { untilSlowly } from '../programs/index.ts'
import type { Ran } from './cluster.ts'

let cluster: StartedCluster

function run(line: string): Promise<Ran> {
  return cluster.keelson(...line.split(' '))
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
  return untilSlowly(`VM ${name} to be ${phase}`, async () => {
    const { status } = (await keelson(`vm show ${name}`)).virtualMachine
    return status.phase.endsWith(phase) ? status : undefined
  })
}

beforeAll(async () => {
  cluster = await startCluster()
  cluster.startSimulatedNodes(6, '--ephemeral')
  const nodes = await cluster.untilOnline(6)
  for (const node of nodes) {
    await keelson(`pool create sim --node ${node} --kind FILE_THIN --path /pool`)
  }
})

afterAll(() => cluster?.[Symbol.asyncDispose]())

describe('a drain', () => {
  it('empties each node that holds a snapshot, and the snapshot can still be restored and rolled back to', async () => {
    await keelson('volume create db --size 1GiB --replicas 3')
    await keelson('snapshot create nightly --volume db')

    const original = await nodesOf('volume', 'db')
    for (const node of original) {
      await keelson(`node drain ${node}`)
      expect(await nodesOf('volume', 'db')).not.toContain(node)
      expect(await nodesOf('snapshot', 'nightly')).not.toContain(node)
      await keelson('snapshot restore nightly --name again')
      expect(await nodesOf('volume', 'again')).toHaveLength(3)
      await keelson('volume delete again')
    }

    await keelson('snapshot rollback nightly')
    for (const node of original) await keelson(`node resume ${node}`)
  })

  it('moves the unreplicated disks of a stopped VM together, and ignores cached images', async () => {
    await keelson(
      `image create os --from https://images.example/os.qcow2 --sha256 ${'a'.repeat(64)}`,
    )
    await keelson(
      'vm create web --cpu 1 --memory 1GiB --disk 10GiB,image=os,replicas=1 --disk 1GiB,replicas=1',
    )

    const { disks, node } = await untilVm('web', 'RUNNING')
    await untilSlowly(
      'the root disk',
      async () => !(await run('operation list')).stdout.includes('Running') || undefined,
    )

    const reboot = await run(`node maintenance verify ${node}`)
    expect(reboot.stdout + reboot.stderr).toContain(disks[0].volume)
    expect(reboot.stdout + reboot.stderr).not.toContain('image-')

    // With DRBD 9, the running VM could also take its disks along.
    const plan = await run(`node drain ${node} --dry-run`)
    expect(plan).toMatchObject({ code: 0, stdout: expect.stringContaining('vm/web') })
    expect(plan.stdout).not.toContain('keelson vm stop')
    await keelson('vm stop web')
    await untilVm('web', 'STOPPED')
    await keelson(`node drain ${node}`)
    await keelson(`node maintenance verify ${node}`)
    await keelson('vm start web')
    expect((await untilVm('web', 'RUNNING')).node).not.toBe(node)
  })
})
