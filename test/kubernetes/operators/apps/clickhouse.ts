/** ClickHouse with Altinity's operator, over HTTP. The server is chDB's, and Keeper is a fake. */
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage, type TestNode } from '../../node/index.ts'
import { PAUSE } from '../../node/stand-ins.ts'
import { lacksCharts, lacksParts, suppliedPart } from '../supplied-parts.ts'
import { installComponent, partImage } from './bundled-operator.ts'
import { relaxProbes } from './probes.ts'
import { eventually, list, NAMESPACE, readSecret, type Tenant, testApp } from './tenant.ts'

const SERVERS = 'clickhouse.altinity.com/chi'
const KEEPERS = 'clickhouse-keeper.altinity.com/chk'
const CONFIG = `<clickhouse><users_config>users.xml</users_config>
  <http_port>8123</http_port><tcp_port>9000</tcp_port></clickhouse>`

const USERS = `<clickhouse><quotas><default/></quotas>
  <users><default><password/></default></users></clickhouse>`

async function install(node: TestNode): Promise<void> {
  await addImage(node, {
    ...partImage('docker.io/altinity/clickhouse-operator:0.25.2', 'clickhouse-operator'),
    cmd: ['-logtostderr=true', '-v=1'],
  })
  await addImage(node, { ...PAUSE, name: 'docker.io/altinity/metrics-exporter:0.25.2' })
  await addImage(node, {
    name: 'docker.io/clickhouse/clickhouse-server:24.9.3.128',
    debian: ['python3'],
    files: {
      '/opt/chdb': suppliedPart('chdb'),
      '/entrypoint': join(import.meta.dirname, 'clickhouse-local'),
    },
    script: `mkdir etc/clickhouse-server; cd etc/clickhouse-server
      echo '${CONFIG}' >config.xml; echo '${USERS}' >users.xml`,
    env: { PYTHONPATH: '/opt/chdb', TZ: 'UTC' },
    entrypoint: ['/entrypoint'],
  })
  await addImage(node, {
    name: 'docker.io/clickhouse/clickhouse-keeper:24.9.2.42',
    script: 'touch ready',
    entrypoint: ['httpd', '-f', '-p', '9182'],
  })
  for (const label of [SERVERS, KEEPERS]) await relaxProbes(node, label)
  await installComponent(node, 'clickhouse-operator')
}

export function clickHouseTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'ClickHouse', 'events')
  const isSkipped =
    lacksParts('ClickHouse', 'clickhouse-operator', 'chdb') || lacksCharts('ClickHouse')

  /** A client with the user's current password. It returns the rows or the server's error. */
  async function clientOf(user: string): Promise<(query: string) => Promise<string>> {
    const { node } = tenant()
    const { [user]: password = '' } = await readSecret(tenant(), 'clickhouse-events-credentials')
    const address = await node.serviceAddress(NAMESPACE, 'chendpoint-clickhouse-events')
    const args = ['-sSm60', '--user', `${user}:${password}`, `http://${address}:8123`]
    return (query) => node.run('curl', [...args, '--data', query])
  }

  const read = async (user: string) => (await clientOf(user))('SELECT * FROM fruit')

  describe.skipIf(isSkipped)('with its operator', () => {
    beforeAll(() => install(tenant().node))

    it('serves its users according to their permissions', async () => {
      await app.apply({
        clickhouseKeeper: { replicas: 1, size: '64Mi' },
        logStorageSize: '64Mi',
        logTTL: 3,
        replicas: 1,
        size: '512Mi',
        users: { ann: {}, eve: { readonly: true } },
      })

      const [ann, eve] = [await clientOf('ann'), await clientOf('eve')]
      const table = "fruit ENGINE MergeTree ORDER BY name AS SELECT 'apple' AS name"
      await eventually(() => ann(`CREATE TABLE IF NOT EXISTS ${table}`)).toEqual('')
      await eventually(() => read('eve')).toEqual('apple\n')
      expect(await eve('DROP TABLE fruit')).toMatch('READONLY')
      expect(await read('default')).toMatch('Authentication failed')
      await ann('SYSTEM FLUSH LOGS')
      expect(await ann('SHOW CREATE system.query_log')).toMatch('toIntervalDay(3)')
    })

    it('changes a password and removes a user, and keeps its pod and address', async () => {
      const podUid = async () => (await list(tenant(), 'pods', SERVERS))[0].metadata.uid
      const uid = await podUid()
      const before = [await clientOf('ann'), await clientOf('eve')]
      await app.apply({ users: { ann: { password: '<correct & horse>' }, eve: null } })

      for (const client of before) {
        await eventually(() => client('SELECT 1')).toMatch('Authentication failed')
      }

      await eventually(() => read('ann')).toEqual('apple\n')
      expect(await podUid()).toBe(uid)
    })

    it("keeps its rows when it loses the server's pod", async () => {
      await app.killPods(SERVERS)
      await eventually(() => read('ann')).toEqual('apple\n')
    })

    it("deleting the app leaves nothing behind, not even Keeper's volume", async () => {
      const claims = () => list(tenant(), 'persistentvolumeclaims', KEEPERS)
      expect(await claims()).toHaveLength(1)
      await app.remove()
      expect(await claims()).toEqual([])
    })
  })
}
