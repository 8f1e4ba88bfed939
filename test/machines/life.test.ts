/** A real guest under the real coordinator. It counts on its disk, and never backwards. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { servicesOf } from '@keelson/shared/client'
import { createChannel } from '@keelson/shared/grpc'
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest'
import { makeGuestImage } from '../../agent/src/vms/testing/index.ts'
import { access, temporaryDirectory } from '../programs/index.ts'
import { type GuestHosts, startGuestHosts } from './hosts.ts'
import { liveItsLife, untilPhase } from './life.ts'

let cluster: GuestHosts
let watch: NodeJS.Timeout
const setbacks: string[] = []

const counted = () => cluster.countOn('data')
const guests = () => [...cluster.hosts].flatMap(([name, host]) => host.running().map(() => name))

/** The guest counts on, and on that host alone. */
async function countsOn(node: string): Promise<void> {
  const before = counted()
  await expect.poll(counted).toBeGreaterThan(before)
  expect(guests()).toEqual([node])
}

beforeAll(async () => {
  // This blocks for seconds, during which the agents in this process would miss their heartbeats.
  await using build = await temporaryDirectory()
  const image = makeGuestImage(build.path)
  cluster = await startGuestHosts(3)

  const { ask, directory, makeDevice } = cluster
  makeDevice('boot', image)
  makeDevice('data', { sizeBytes: 2 ** 20 })

  let last = 0
  watch = setInterval(() => {
    const now = counted()
    if (now < last) setbacks.push(`${now} after ${last}`)

    last = now
  }, 20)

  const guarantees = [{ losses: 1, mode: 'GUARANTEE_MODE_ENFORCE' }]
  writeFileSync(
    join(directory, 'policy'),
    JSON.stringify({ scope: 'POLICY_SCOPE_CLUSTER', guarantees }),
  )
  await ask(`placement policy set --file ${join(directory, 'policy')}`)
  for (const name of ['boot', 'data']) await ask(`volume create ${name} --size 32MiB --replicas 3`)
  await ask('vm create web --cpu 1 --memory 128MiB --volume boot,ro --volume data')
})
afterEach(() => expect(setbacks).toEqual([]))
afterAll(async () => {
  clearInterval(watch)
  await cluster?.[Symbol.asyncDispose]()
})

it('restarts a VM on its failover node after a power cut, and not on the returning node', async () => {
  const { ask, hosts } = cluster
  const { node, standbyNode } = await untilPhase(ask, 'web', 'RUNNING', (one) => one.standbyNode)
  await countsOn(node)
  await hosts.get(node)!.powerCut()

  const lostAt = Date.now()
  await untilPhase(ask, 'web', 'RUNNING', (status) => status.node !== node)
  process.stderr.write(`back after ${Date.now() - lostAt} ms\n`)
  await countsOn(standbyNode)

  // The node's stored desired state still tells it to run the VM.
  await hosts.get(node)!.boot()

  const reasons = async () => JSON.stringify(await ask('event list'))
  expect(await reasons()).toContain('VirtualMachineOutvoted')
  await expect.poll(reasons, { interval: 1_000 }).toContain('NodeRebooted')
  await countsOn(standbyNode)
})

it('stops and starts a VM with the manual run policy on the same node', async () => {
  const { ask } = cluster
  await ask('vm update web --run-policy manual')

  const { node } = await untilPhase(ask, 'web', 'RUNNING')
  await ask('vm stop web')
  expect(await untilPhase(ask, 'web', 'STOPPED')).toMatchObject({ node, poweredOn: false })
  expect(guests()).toEqual([])
  await ask('vm start web')
  await countsOn(node)

  const { virtualMachine } = await ask('vm update web --run-policy always --memory 256MiB')
  expect(virtualMachine.status.engine.message).toContain('at the next start')
})

it('serves the display on the new node as soon as it tells a viewer of a live migration', async () => {
  const { authority, server, token } = await access(join(cluster.directory, 'config.yaml'))
  const channel = createChannel({ servers: [server], authorityPem: authority, token })
  onTestFinished(() => channel.close())

  const { consoles } = servicesOf({ channel, onInterruption: () => undefined, timeoutMs: 120_000 })
  const seen: string[] = []

  async function view(): Promise<void> {
    for await (const { migrated, output } of consoles.openDisplay({ virtualMachine: 'web' })) {
      if (migrated) return view()
      if (output.length > 0) seen.push(String(output))
    }

    seen.push('stopped')
  }

  await untilPhase(cluster.ask, 'web', 'RUNNING')
  void view().catch((error) => seen.push(String(error)))
  await expect.poll(() => seen).toHaveLength(1)

  await cluster.ask('vm migrate web')
  await expect.poll(() => seen).toHaveLength(2)
  expect(seen).toEqual(['RFB 003.008\n', 'RFB 003.008\n'])
})

it('passes the shared VM lifecycle checks', async () => {
  await liveItsLife(cluster.ask, 'web', countsOn)
  expect(guests()).toEqual([])
})
