/** Two coordinators that share an etcd, through the real programs. */

import { globSync } from 'node:fs'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { systemClock, systemRng } from '@keelson/shared/runtime'
import { freePort } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { createEtcdClient } from '../../coordinator/src/store/etcd/client.ts'
import { openEtcdStore } from '../../coordinator/src/store/etcd/etcd.ts'
import { startEtcd, type TestEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { type Cluster, startCluster } from '../programs/cluster.ts'
import { until } from '../programs/index.ts'
import { execute } from './cluster.ts'

let etcd: TestEtcd
let cluster: Cluster

const keelson: Cluster['keelson'] = (...args) => cluster.keelson(...args)

beforeAll(async () => {
  etcd = await startEtcd()
  cluster = await startCluster({ coordinators: 2, etcd: [etcd.endpoint] })
})

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]()
  await etcd?.[Symbol.asyncDispose]()
})

it('refuses to start a coordinator whose data directory belongs to another cluster', async () => {
  const data = cluster.path('foreign')
  await mkdir(data)
  await writeFile(join(data, 'cluster-id'), 'another\n')

  const listen = `127.0.0.1:${await freePort()}`
  const store = `etcd://${etcd.endpoint}`
  const args = ['run', '--data', data, '--listen', listen, '--store', store]
  const { code, stderr } = await execute('keelson-coordinator', args, {})
  expect(code).toBe(1)
  expect(stderr).toMatch(/^error: .* belongs to cluster another, its store to /m)
})

it('a coordinator does not stand for election if a newer version has written the records', async () => {
  const client = await createEtcdClient({ endpoints: [etcd.endpoint], prefix: '/newer' })
  const records = await openEtcdStore(client, { clock: systemClock, rng: systemRng })
  const value = '{"v":99,"r":{"clusterId":"c"}}'
  await records.commit({ guards: [], operations: [{ type: 'put', key: 'cluster/info', value }] })
  client.close()

  const args = ['run', '--data', cluster.path('older'), '--listen', '127.0.0.1:0']
  const store = ['--store', `etcd://${etcd.endpoint}/newer`]
  const { code, stderr } = await execute('keelson-coordinator', [...args, ...store], {})
  expect(code).toBe(6)
  expect(stderr).toMatch(
    /^error: record cluster\/info has schema version 99, but this release reads up to \d+$/m,
  )
})

it("copies a tenant's image file to the standby coordinator", async () => {
  const { path } = cluster
  const node = cluster.startSimulatedNodes(1, '--ephemeral')
  onTestFinished(async () => void (await node.stop('SIGKILL')))

  const disk = Buffer.alloc(1_500_000, 'keelson')
  await writeFile(path('disk'), disk)
  await keelson('tenant', 'create', 'shop')

  const create = () => keelson('image', 'create', 'shop/os', '--from', path('disk'))
  await expect.poll(create, { interval: 1_000 }).toMatchObject({ code: 0 })

  const pattern = join(cluster.dataOf(1), `images/tenants/*/${'?'.repeat(64)}`)
  const copy = await until('the copy', async () => globSync(pattern)[0])
  expect((await readFile(copy)).equals(disk)).toBe(true)
})

it('serves reads without a leader only with --last-known', async () => {
  expect((await keelson('class', 'create', 'gold', '--replicas', '3')).stderr).toBe('')

  // A standby that is up to date has the class.
  await until('a standby', async () => {
    const { coordinators, revision } = (await keelson('cluster', 'status', '-o', 'json')).json()
      .status

    return coordinators.length === 2 &&
      coordinators.every((one: { revision: string }) => one.revision === revision)
      ? true
      : undefined
  })
  await etcd.freeze()

  const refused = await until('the end of the lease', async () => {
    const ran = await keelson('class', 'list', '--timeout', '3s')
    return ran.code === 9 ? ran : undefined
  })

  expect(refused.stderr).toContain('--last-known')

  const shown = await keelson('class', 'list', '--last-known', '-o', 'name')
  expect(shown.stdout).toBe('class/gold\n')
  expect(shown.stderr).toMatch(/^warning: the cluster has no leader; .* revision \d+$/m)

  const written = await keelson('class', 'create', 'more', '--replicas', '1', '--last-known')
  expect(written.code).toBe(9)

  // A stale answer could lead an administrator to power off a node that is needed.
  expect((await keelson('node', 'maintenance', 'verify', 'n1', '--last-known')).code).toBe(9)
  etcd.signal('SIGCONT')
  await until('a leader', async () =>
    (await keelson('class', 'create', 'more', '--replicas', '1')).code === 0 ? true : undefined,
  )
})
