/** Membership as real etcd servers report it. */
import { freePort } from '@keelson/shared/testing'
import { expect, it, onTestFinished } from 'vitest'
import { createEtcdClient, type EtcdClient } from './client.ts'
import { startEtcd, startEtcdCluster, type TestEtcd } from './fixture.ts'
import { checkOneCluster, readMembership } from './members.ts'

async function connect(...members: readonly Pick<TestEtcd, 'endpoint'>[]): Promise<EtcdClient> {
  const client = await createEtcdClient({ endpoints: members.map(({ endpoint }) => endpoint) })
  onTestFinished(client.close)
  return client
}

it.each(['different', 'equal'])(
  'detects that two endpoints belong to separate etcd clusters when the cluster IDs are %s',
  async (ids) => {
    const peer = `http://127.0.0.1:${await freePort()}`
    const flags =
      ids === 'equal'
        ? [`--initial-advertise-peer-urls=${peer}`, `--initial-cluster=default=${peer}`]
        : []

    await using a = await startEtcd(...flags)
    await using b = await startEtcd(...flags)
    const client = await connect(a, b)
    const message = `${a.endpoint} is not in the same etcd cluster as ${b.endpoint}`
    await expect.poll(() => readMembership(client)).toMatchObject({ separateClusters: message })
    await expect
      .poll(() => checkOneCluster(client).catch((error) => error.code))
      .toBe('FAILED_PRECONDITION')
  },
)

it('counts each voting etcd member once, even if the configured endpoints omit members or list one twice', async () => {
  await using stack = new AsyncDisposableStack()
  const [a, b, c] = (await startEtcdCluster(['127.0.0.11', '127.0.0.12', '127.0.0.13'])).map(
    (member) => stack.use(member),
  )

  const alias = ({ endpoint }: TestEtcd): { endpoint: string } => ({
    endpoint: endpoint.replace('127.0.0.1', 'localhost'),
  })

  const voters = async (client: EtcdClient): Promise<readonly string[]> =>
    (await readMembership(client)).voters
      .map(({ hosts, isDown }) => `${hosts[0]} ${isDown ? 'down' : 'up'}`)
      .sort()

  const some = await connect(a!, alias(a!))
  const all = await connect(a!, b!, alias(c!))
  for (const client of [some, all]) {
    await expect
      .poll(() => voters(client))
      .toEqual(['127.0.0.11 up', '127.0.0.12 up', '127.0.0.13 up'])
    await checkOneCluster(client)
  }

  c!.signal('SIGKILL')
  await expect
    .poll(() => voters(all))
    .toEqual(['127.0.0.11 up', '127.0.0.12 up', '127.0.0.13 down'])
  await checkOneCluster(all)
})
