/** A cluster on three etcd members grows from one coordinator to three, and loses the first. */

import { readFile } from 'node:fs/promises'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  startEtcd,
  startEtcdCluster,
  type TestEtcd,
} from '../../coordinator/src/store/etcd/fixture.ts'
import { startFencer } from '../fencing/fencer.ts'
import { type Cluster, createCluster } from '../programs/cluster.ts'
import { access, type Program } from '../programs/index.ts'
import { execute, type Ran } from './cluster.ts'

const HOSTS = ['127.0.0.11', '127.0.0.12', '127.0.0.13']
const NODES = ['sim-a-01', 'sim-b-01', 'sim-c-01']
/** Each attempt starts the CLI. */
const SLOWLY = { interval: 2_000 }

const stack = new AsyncDisposableStack()
let cluster: Cluster
let etcd: readonly TestEtcd[]
let addresses: readonly string[]
let first: Program
let agents: Program

const path = (name: string): string => cluster.path(name)
const keelson = (line: string): Promise<Ran> => cluster.keelson(...line.split(' '))
const output = (line: string) => async (): Promise<string> => (await keelson(line)).stdout
const learned = (file: string) => async (): Promise<readonly string[]> =>
  (await readFile(path(file), 'utf8')).trim().split('\n')

const owned = (program: Program): Program => stack.adopt(program, () => program.stop('SIGKILL'))
const storeFlag = (members: readonly TestEtcd[]): string =>
  `--store=etcd://${members.map(({ endpoint }) => endpoint)}`

/** Clients are told only the first address, and must learn the others. */
function startCoordinator(index: number): Program {
  return cluster.startCoordinator(index, `--node=${NODES[index]}`, '--servers=')
}

function startAgents(): Program {
  return cluster.startSimulatedNodes(3, `--server=${addresses[0]}`)
}

beforeAll(async () => {
  etcd = (await startEtcdCluster(HOSTS)).map((member) => stack.use(member))
  const port = await freePort()
  addresses = HOSTS.map((host) => `${host}:${port}`)
  cluster = stack.use(
    await createCluster({
      coordinators: addresses,
      etcd: etcd.map(({ endpoint }) => endpoint),
      checksInvariants: false,
    }),
  )

  first = startCoordinator(0)
  await cluster.untilServing()
  agents = startAgents()
  owned(await startFencer(cluster.directory, await access(cluster.config), {}))
})
afterAll(() => stack.disposeAsync())

it('refuses to start a new coordinator whose etcd endpoints belong to different etcd clusters', async () => {
  await using stray = await startEtcd()
  const flags = [`--data=${path('new')}`, '--listen=127.0.0.1:0', storeFlag([stray, ...etcd])]
  const { code, stderr } = await execute('keelson-coordinator', ['run', ...flags], {})
  expect(code).toBe(1)
  expect(stderr).toContain(`${stray.endpoint} is not in the same etcd cluster as`)
})

it('announces new coordinators to connected clients', async () => {
  await expect.poll(output('cluster status'), SLOWLY).toMatch(/nodes.online: +3/)
  await expect
    .poll(output('cluster status'), SLOWLY)
    .toContain('node/sim-a-01: no coordinator would be left')
  startCoordinator(1)
  startCoordinator(2)

  for (const file of ['coordinators', ...NODES.map((node) => `sim/${node}/coordinators`)]) {
    await expect.poll(learned(file)).toEqual(addresses.slice(1))
  }

  await expect.poll(output('cluster status'), SLOWLY).toContain('Control plane: yes')
  await expect
    .poll(() => keelson(`node maintenance verify sim-b-01 --server ${addresses[2]}`), SLOWLY)
    .toMatchObject({
      code: 0,
    })
  expect(await keelson(`cluster coordinator delete ${addresses[1]}`)).toMatchObject({ code: 6 })
})

it("after the first server fails, the cluster still serves agents and the CLI, and refuses a reboot that would break etcd's quorum", async () => {
  await Promise.all([first.stop('SIGKILL'), agents.stop('SIGKILL')])
  etcd[0]!.signal('SIGKILL')
  startAgents()
  await expect
    .poll(output('cluster status'), SLOWLY)
    .toContain(`Coordinator ${addresses[0]} is down`)

  // A pool becomes Ready only through its agent.
  expect(await keelson('pool create p --node sim-b-01 --kind FILE_THIN --path /p')).toMatchObject({
    code: 0,
  })

  const { code, stderr, stdout } = await keelson('node maintenance verify sim-b-01')
  expect(code).toBe(4)
  expect(stdout + stderr).toMatch(/etcd would lose quorum, with \d of 3 members left; bring /)
})

it('"cluster coordinator delete" removes a stopped coordinator from the list until it starts again', async () => {
  const forget = `cluster coordinator delete ${addresses[0]}`
  expect(await keelson(`${forget} --dry-run`)).toMatchObject({ code: 0 })
  expect(await output('cluster coordinator list')()).toMatch(/ down .* sim-a-01/)
  expect(await keelson(forget)).toMatchObject({ code: 0 })
  expect((await keelson(forget)).stderr).toContain('does not exist')
  startCoordinator(0)
  await expect.poll(output('cluster coordinator list'), SLOWLY).toMatch(/ standby .* sim-a-01/)
})

it("hands leadership over when the leader's node enters maintenance mode", async () => {
  const leader = async (): Promise<string> =>
    (await keelson('cluster status -o json')).json().status.leader

  const before = await leader()
  const node = NODES[addresses.indexOf(before)]
  expect(await keelson(`node maintenance enable ${node}`)).toMatchObject({ code: 0 })
  await expect.poll(leader, SLOWLY).toBeOneOf(addresses.filter((one) => one !== before))
  await expect
    .poll(output(`cluster coordinator list --server ${before}`), SLOWLY)
    .toMatch(new RegExp(` standby .* ${node}`))
})
