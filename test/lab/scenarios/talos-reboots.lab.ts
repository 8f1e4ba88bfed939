/** Reboots and upgrades through the fake Talos API, with a real coordinator and simulated nodes. */

import { afterAll, beforeAll, beforeEach, expect, it, vi } from 'vitest'
import { startCluster } from '../../programs/cluster.ts'
import { createFakeNode } from '../../talos/fake-node.ts'
import { type FakeTalos, startFakeTalos } from '../../talos/machine-api.ts'
import { startSimulatedNodes } from '../../talos/simulated-cluster.ts'
import { createWorkstation, type Workstation } from '../../talos/workstation.ts'
import { WAIT_MS } from '../guest-shell.ts'

const POLLING = { timeout: WAIT_MS, interval: 1_000 }
const IMAGE = 'registry.example/installer:v1.13.9'
const INSTALLED = { version: 'v1.12.6', extensions: ['drbd'], schematic: undefined }

const stack = new AsyncDisposableStack()
let talos: FakeTalos
let keelson: Workstation
/** The state of the cluster at each shutdown. */
let shutdowns: { node: string; isVmThere: boolean; volume: string }[]

const json = async (line: string) => JSON.parse(await keelson.ok(`${line} -o json`))
const vmStatus = async () => (await json('vm show web')).virtualMachine.status
const safely = (...nodes: string[]) =>
  nodes.map((node) => ({ node, isVmThere: false, volume: 'VOLUME_PHASE_READY' }))

async function nextBootId(name: string, previous: string): Promise<string> {
  const read = async (): Promise<string> =>
    (await json(`node show ${name}`)).node.status.bootId ?? ''

  await vi.waitFor(async () => expect(await read()).not.toBe(previous), POLLING)
  return read()
}

beforeAll(async () => {
  talos = stack.use(
    await startFakeTalos(
      [1, 2, 3].map((number) =>
        createFakeNode(`192.0.2.${number}`, { ...INSTALLED, hasAgent: true }),
      ),
    ),
  )
  keelson = stack.use(await createWorkstation(talos.talosconfig))

  const cluster = stack.use(await startCluster({ directory: keelson.path('') }))
  await json('cluster settings set node.offline-after=45s')

  // The DRBD of Talos 1.12, which has no diskless clients.
  const agents = await startSimulatedNodes(stack, {
    directory: keelson.path(''),
    server: cluster.servers[0]!,
    token: cluster.joinToken,
    moduleVersion: '9.2.16',
  })

  for (const [index, agent] of agents.entries()) {
    const node = talos.nodes[index]!
    node.bootId = await nextBootId(agent.name, '')

    node.powerCycle = async () => {
      const volume = (await json('volume show data')).volume.status.phase
      shutdowns.push({
        node: agent.name,
        isVmThere: (await vmStatus()).node === agent.name,
        volume,
      })
      node.stage = 'off'
      await agent.stop()
      await agent.start()
      return nextBootId(agent.name, node.bootId)
    }

    await json(`pool create fast --node ${agent.name} --kind FILE_THIN --path /pool`)
  }

  // n3 has another vendor's CPU, so the VM can migrate only between these two.
  await json('volume create data --size 64MiB --replicas 2 --node n1 --node n2')
  await json('vm create web --cpu 1 --memory 1GiB --volume data')
})
beforeEach(() => {
  shutdowns = []
})
afterAll(() => stack.disposeAsync())

it('reports a missing Talos API role or a wrong server before it changes anything', async () => {
  talos.role = 'os:reader'
  expect((await keelson.run('node reboot n1 --rolling')).stderr).toContain('os:admin')
  talos.role = 'os:admin'

  const { nodes } = talos
  talos.nodes = [createFakeNode('192.0.2.1')]
  expect((await keelson.run('node reboot n1 --rolling')).stderr).toContain('a different server')
  talos.nodes = nodes
  expect(talos.log).toEqual([])
})

it("moves the VM away before it reboots the VM's node", async () => {
  const { node } = await vmStatus()
  await keelson.ok(`node reboot ${node} --rolling`)
  expect(shutdowns).toEqual(safely(node))
})

it('"talos upgrade" stops if a node boots the old version again, and a second run upgrades all nodes in turn', async () => {
  const upgrade = `talos upgrade --image ${IMAGE} --yes`
  await expect.poll(() => keelson.ok(`${upgrade} --dry-run`)).toContain(IMAGE)
  talos.images.set(IMAGE, INSTALLED)
  expect((await keelson.run(upgrade)).stderr).toContain('talos-1 has booted without')
  talos.images.set(IMAGE, { ...INSTALLED, version: 'v1.13.9' })
  await keelson.ok(upgrade)
  expect(shutdowns).toEqual(safely('n1', 'n1', 'n2', 'n3'))
  expect(talos.nodes.map(({ version }) => version)).toEqual(Array(3).fill('v1.13.9'))
  expect((await json('node list')).nodes).toMatchObject(
    Array(3).fill({ spec: { schedulable: true } }),
  )
  await expect.poll(async () => (await vmStatus()).phase).toMatch(/RUNNING/)
})
