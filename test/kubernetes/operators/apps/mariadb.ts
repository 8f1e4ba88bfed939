/** MariaDB and MySQL with mariadb-operator, with the mariadb client. */
import { beforeAll, describe, expect, it } from 'vitest'
import { installMariaDb, lacksMariaDb } from './mariadb-operator.ts'
import { missingMetrics } from './metrics.ts'
import { S3_KEYS, startS3Server } from './s3-server.ts'
import {
  CORE,
  curl,
  eventually,
  list,
  NAMESPACE,
  readSecret,
  type Tenant,
  testApp,
} from './tenant.ts'

const ITEMS = 'SELECT group_concat(name ORDER BY name) FROM items'
const CREATE = "CREATE TABLE items (name text); INSERT INTO items VALUES ('apple')"

/** Runs a query as a user. It remembers the passwords of removed users. */
export function mariaDbClient(tenant: () => Tenant, name: string, service = `${name}-primary`) {
  const passwords: Record<string, string> = {}

  return async (user: string, query: string, address?: string): Promise<string> => {
    const { node } = tenant()
    Object.assign(passwords, await readSecret(tenant(), `${name}-credentials`))

    const host = address ?? (await node.serviceAddress(NAMESPACE, service))
    const args = ['--no-defaults', '--connect-timeout=30', '-Nh', host, '-u', user, 'my_shop']
    const env = { MYSQL_PWD: passwords[user]! }
    return (await node.run('mariadb', args, { env, input: query })).trim()
  }
}

export function mariaDbTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'MariaDB', 'db')
  const sql = mariaDbClient(tenant, 'mariadb-db')
  const servers = 'app.kubernetes.io/name=mariadb,app.kubernetes.io/instance=mariadb-db'

  async function readFromEach(): Promise<string[]> {
    const pods = await list(tenant(), 'pods', servers)
    return Promise.all(pods.map(({ status }) => sql('ann', ITEMS, status.podIP)))
  }

  describe.skipIf(lacksMariaDb('MariaDB'))('with its operator', () => {
    beforeAll(() => installMariaDb(tenant().node))

    it('serves its databases and users as soon as it is ready', async () => {
      await app.apply({
        size: '1Gi',
        users: { ann: {}, bob: {}, eve: {} },
        databases: {
          my_shop: { roles: { admin: ['ann', 'bob'], readonly: ['eve'] } },
          my2shop: {},
        },
      })
      await sql('bob', CREATE)
      expect(await sql('eve', ITEMS)).toBe('apple')
      await expect(sql('eve', 'DELETE FROM items')).rejects.toThrow(/DELETE command denied/)
      await expect(sql('ann', 'USE my2shop')).rejects.toThrow(/Access denied/)
      await eventually(readFromEach).toEqual(['apple', 'apple'])
    })

    it('limits its binary logs, and exports the metrics of its dashboard', async () => {
      const limits = 'SELECT @@binlog_expire_logs_seconds, @@max_binlog_total_size'
      expect(await sql('ann', limits)).toBe(`${72 * 3_600}\t${2 ** 28}`)
      await eventually(async () => {
        const exporter = await tenant().node.serviceAddress(NAMESPACE, 'mariadb-db-metrics')
        const target = `mariadb-db-1.mariadb-db-internal.${NAMESPACE}.svc.cluster.local:3306`
        const scraped = await curl(tenant(), `http://${exporter}:9104/probe?target=${target}`)
        return missingMetrics('MariaDB', scraped)
      }).toEqual([])
    })

    it('demotes an admin, removes a user and changes a password', async () => {
      await app.apply({
        users: { ann: { password: 'correct horse' }, eve: null },
        databases: { my_shop: { roles: { admin: ['ann'], readonly: ['bob'] } } },
      })
      expect(await sql('bob', ITEMS)).toBe('apple')
      await expect(sql('bob', 'DELETE FROM items')).rejects.toThrow(/DELETE command denied/)
      await expect(sql('eve', ITEMS)).rejects.toThrow(/ERROR 1045/)
      await eventually(() => sql('ann', ITEMS)).toEqual('apple')
      await expect(app.apply({ users: { root: { password: 'new' } } })).rejects.toThrow(
        /ALTER USER/,
      )
    })

    it('copies its data to a new replica', async () => {
      await app.apply({ replicas: 3 })
      await eventually(readFromEach).toEqual(['apple', 'apple', 'apple'])
    })

    it('names the leftover PersistentVolumeClaim that prevents adding a removed replica again', async () => {
      await app.apply({ replicas: 2 })
      await sql('ann', "INSERT INTO items VALUES ('fig')")
      await app.apply({ replicas: 3 }, /kubectl delete pvc storage-mariadb-db-2/)

      const claim = `${CORE}/persistentvolumeclaims/storage-mariadb-db-2`
      expect((await tenant().ask('DELETE', claim)).status).toBe(200)
      await app.reaches(/^Ready/)
      await eventually(readFromEach).toEqual(Array(3).fill('apple,fig'))
    })

    it("keeps its rows and replicates when it loses the primary's pod", async () => {
      await app.killPods(
        `statefulset.kubernetes.io/pod-name=${await sql('ann', 'SELECT @@hostname')}`,
      )
      await eventually(() => sql('ann', "INSERT INTO items VALUES ('pear')")).toEqual('')
      await eventually(readFromEach).toEqual(Array(3).fill('apple,fig,pear'))
    })

    it('deleting the app leaves nothing behind', () => app.remove())
  })
}

export function mariaDbBackupTests(tenant: () => Tenant): void {
  const source = testApp(tenant, 'MySQL', 'source')
  const restored = testApp(tenant, 'MariaDB', 'again')
  const shop = { size: '1Gi', users: { ann: {}, bob: {} } }
  const bootstrap = { enabled: true, s3Bucket: 'http://s3.default:8333/backups/shop' }
  const sql = mariaDbClient(tenant, 'mariadb-again')

  describe.skipIf(lacksMariaDb('MySQL backups'))('with its operator', () => {
    beforeAll(async () => {
      await installMariaDb(tenant().node)
      await startS3Server(tenant(), 'backups')
    })

    it('backs up a single-server app, and refuses to add replicas to it or to restore into it', async () => {
      const databases = { my_shop: { roles: { admin: ['ann', 'bob'] } } }
      await source.apply({ ...shop, databases, replicas: 1 })
      await mariaDbClient(tenant, 'mysql-source', 'mysql-source')('ann', CREATE)
      await source.apply({ backup: { ...bootstrap, ...S3_KEYS, schedule: '* * * * *' } })
      await eventually(async () => (await source.status()).lastBackup).toMatch(/^\d{4}-/)
      await expect(source.apply({ replicas: 2 })).rejects.toThrow(/would not get its data/)
      await expect(source.apply({ bootstrap })).rejects.toThrow(/restore into a new app/)
      await source.remove()
    })

    it("restores the deleted app's rows, with the new app's passwords and roles", async () => {
      const databases = { my_shop: { roles: { admin: ['ann'], readonly: ['bob'] } } }
      await restored.apply({ ...shop, backup: S3_KEYS, bootstrap, databases })
      for (const user of ['root', 'ann', 'bob']) expect(await sql(user, ITEMS)).toBe('apple')
      await expect(sql('bob', 'DELETE FROM items')).rejects.toThrow(/DELETE command denied/)
    })

    it('replicates after the restored replica restarts', async () => {
      await restored.killPods('apps.kubernetes.io/pod-index=1')
      await sql('ann', "INSERT INTO items VALUES ('pear')")
      const replica = mariaDbClient(tenant, 'mariadb-again', 'mariadb-again-secondary')
      await eventually(() => replica('ann', ITEMS)).toEqual('apple,pear')
    })

    it('deleting the restored app leaves nothing behind', () => restored.remove())
  })
}
