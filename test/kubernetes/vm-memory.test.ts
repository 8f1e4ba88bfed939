/** The real kube-scheduler and Keelson's scheduler share the memory of simulated nodes. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { NODE_SEGMENT } from '@keelson/shared/csi'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Program, until } from '../programs/index.ts'
import { type Driver, startDriver } from './driver.ts'
import { HOSTS, startSimulatedHosts } from './simulated-hosts.ts'

const GIB = 2 ** 30
const SLOWLY = { interval: 500, timeout: 120_000 }

let driver: Driver
let hosts: Program
let vm: { node: string; standbyNode: string; reserved: { memoryBytes: string } }

async function keelson(line: string) {
  const ran = await driver.keelson.keelson(...line.split(' '), '-o', 'json')
  if (ran.code !== 0) throw new Error(ran.stdout + ran.stderr)
  return ran.json()
}

async function read(path: string) {
  return (await driver.kubernetes.ask('GET', `/api/v1/namespaces/${path}`)).body
}

async function placeholderSize(node: string): Promise<string | undefined> {
  return (await read(`keelson-csi/pods/vm-memory-${node}`)).spec?.containers[0].resources.requests
    .memory
}

/** Reports a container's resources as a kubelet does since 1.33, and kwok does not. */
async function allowResize(node: string): Promise<void> {
  await untilRunning(node)
  const patch = JSON.stringify([
    { op: 'add', path: '/status/containerStatuses/0/resources', value: {} },
  ])

  const pod = ['pod', `vm-memory-${node}`, '--namespace=keelson-csi', '--subresource=status']
  await driver.kubernetes.kubectl('patch', ...pod, '--type=json', '--patch', patch)
}

async function untilRunning(node: string): Promise<void> {
  await expect
    .poll(async () => (await read(`keelson-csi/pods/vm-memory-${node}`)).status.phase, SLOWLY)
    .toBe('Running')
}

/** "scheduled", or kube-scheduler's reason. */
async function scheduling(name: string): Promise<string | undefined> {
  const { spec, status } = await read(`default/pods/${name}`)
  return spec.nodeName ? 'scheduled' : status.conditions?.[0].message
}

async function createPod(name: string, node: string, bytes: number): Promise<string> {
  const containers = [
    { name: 'app', image: 'app', resources: { requests: { memory: String(bytes) } } },
  ]

  const spec = { containers, nodeSelector: { [NODE_SEGMENT]: node } }
  const created = await driver.kubernetes.ask('POST', '/api/v1/namespaces/default/pods', {
    metadata: { name },
    spec,
  })

  expect(created.status).toBe(201)
  return until('the scheduler', () => scheduling(name))
}

beforeAll(async () => {
  driver = await startDriver()
  hosts = await startSimulatedHosts(driver)

  const policy = join(driver.keelson.directory, 'policy.yaml')
  await writeFile(
    policy,
    '{ scope: cluster, guarantees: [{ failureDomain: rack, mode: enforce }] }',
  )
  await keelson(`placement policy set --file ${policy}`)
  await keelson(`vm create web --cpu 1 --memory 32GiB --node ${HOSTS.join()}`)
  vm = (await keelson('vm show web')).virtualMachine.status
})

afterAll(async () => {
  await hosts?.stop('SIGKILL')
  await driver?.[Symbol.asyncDispose]()
})

it.each([
  ['node', 'node'],
  ['failover node', 'standbyNode'],
] as const)('gives pods only the memory that a VM leaves on its %s', async (_, field) => {
  const node = vm[field]
  await allowResize(node)

  const { capacity } = (await keelson(`node show ${node}`)).node.status

  // The host keeps 5 %.
  const leftBytes = Math.floor(capacity.memoryBytes * 0.95) - Number(vm.reserved.memoryBytes)

  expect(await createPod(`most-${node}`, node, leftBytes - 4 * GIB)).toBe('scheduled')
  expect(await createPod(`more-${node}`, node, 5 * GIB)).toContain('Insufficient memory')
})

it('gives a new VM only the memory that pods leave free, and then withholds that memory from pods', async () => {
  const create = (size: string) =>
    keelson(`vm create second --cpu 1 --memory ${size} --node ${vm.node},${vm.standbyNode}`)

  for (const node of [vm.node, vm.standbyNode]) {
    await until('the report', async () => (await keelson(`node show ${node}`)).node.status.podUse)
  }

  await expect(create('5GiB')).rejects.toThrow('memory')

  const before = await placeholderSize(vm.node)
  await create('2GiB')
  await expect.poll(() => placeholderSize(vm.node), SLOWLY).not.toBe(before)
  expect(await createPod('rest', vm.node, 3 * GIB)).toContain('Insufficient memory')
})

it('returns the memory of deleted VMs to pods', async () => {
  for (const name of ['second', 'web']) await keelson(`vm delete ${name}`)

  for (const node of [vm.node, vm.standbyNode]) {
    await expect.poll(() => scheduling(`more-${node}`), SLOWLY).toBe('scheduled')
    await expect.poll(() => placeholderSize(node), SLOWLY).toBeUndefined()
  }
})

it('replaces the placeholder pod that reserves VM memory if the pod cannot be resized', async () => {
  const create = (name: string) =>
    keelson(`vm create ${name} --cpu 1 --memory 1GiB --node ${vm.node},${vm.standbyNode}`)

  await create('one')
  await untilRunning(vm.node)

  const before = await placeholderSize(vm.node)

  await create('two')
  await expect.poll(async () => (await placeholderSize(vm.node)) ?? before, SLOWLY).not.toBe(before)
})
