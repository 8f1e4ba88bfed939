/** Postgres with CloudNativePG, with psql. */
import { beforeAll, expect, it } from 'vitest'
import { installCloudNativePg } from './cloudnative-pg.ts'
import { expectMetrics } from './metrics.ts'
import { CORE, eventually, list, NAMESPACE, readSecret, type Tenant, testApp } from './tenant.ts'

/** The spec of a small app. */
export const SERVER = { version: 'v15', replicas: 1, size: '1Gi' }
/** A name that needs quoting in SQL and in a shell. */
const PAY = `pay's "$(x)"`
/** Lists the table `items`. */
export const ITEMS = "SELECT string_agg(name, ',' ORDER BY name) FROM items"

/** Runs a query as a user. It remembers the passwords of removed users. */
export function postgresClient(tenant: () => Tenant, name: string) {
  const passwords: Record<string, string> = {}

  return async (user: string, query: string, database = 'shop'): Promise<string> => {
    const { node } = tenant()
    const credentials = await readSecret(tenant(), `postgres-${name}-credentials`)
    const env = {
      PGHOST: await node.serviceAddress(NAMESPACE, `postgres-${name}-rw`),
      PGUSER: user,
      PGPASSWORD: credentials[user] ?? passwords[user]!,
      PGDATABASE: database,
    }

    passwords[user] = env.PGPASSWORD
    return (await node.run('psql', ['-XqAt', '-c', query], { env })).trim()
  }
}

export function postgresTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Postgres', 'db')
  const sql = postgresClient(tenant, 'db')

  beforeAll(() => installCloudNativePg(tenant().node))

  it('serves its databases and users as soon as it is ready', async () => {
    await app.apply({
      ...SERVER,
      users: { ann: {}, bob: {}, eve: {} },
      databases: {
        shop: { roles: { admin: ['ann', 'bob'], readonly: ['eve'] }, extensions: ['hstore'] },
        [PAY]: { roles: { admin: ['ann'] } },
      },
    })
    await sql(
      'bob',
      "CREATE TABLE items (name text, tags hstore); INSERT INTO items VALUES ('apple')",
    )
    await sql('ann', 'CREATE TABLE cards (number text)', PAY)
    expect(await app.status()).toMatchObject({ version: '15.19', storage: '1 × 1Gi' })
    await expectMetrics(tenant(), 'Postgres', 'cnpg.io/cluster=postgres-db', 'metrics')
  })

  it("shares the operator's CA certificate with the tenant, but no key", async () => {
    expect(Object.keys(await readSecret(tenant(), 'postgres-db.tenant-ca'))).toEqual(['ca.crt'])

    for (const name of ['postgres-db-ca', 'postgres-db-superuser']) {
      expect((await tenant().ask('GET', `${CORE}/secrets/${name}`)).status).toBe(403)
    }
  })

  it('limits privileges to the named database', async () => {
    await sql(
      'ann',
      'ALTER TABLE items ADD price int; CREATE SCHEMA s; CREATE TABLE s.t AS SELECT 1',
    )
    expect([await sql('eve', ITEMS), await sql('eve', 'TABLE s.t')]).toEqual(['apple', '1'])

    for (const query of ['DELETE FROM items', 'CREATE TABLE mine ()', 'TABLE pg_authid']) {
      await expect(sql('eve', query)).rejects.toThrow(/permission denied/)
    }

    for (const user of ['eve', 'bob']) {
      await expect(sql(user, 'TABLE cards', PAY)).rejects.toThrow(/permission denied for database/)
    }
  })

  it('ends the login and sessions of a removed user, and keeps its tables', async () => {
    // In release 0.2.0, a table belonged to the user who created it.
    await sql('bob', 'SET ROLE NONE; CREATE TABLE older AS SELECT 2 AS number')
    const session = sql('bob', 'SELECT pg_sleep(900)').catch(String)
    await eventually(() => sql('ann', 'SELECT usename FROM pg_stat_activity')).toMatch('bob')
    await app.apply({ users: { bob: null, eve: { password: `it's "new"` } } })
    await expect(sql('bob', ITEMS)).rejects.toThrow(/authentication failed/)
    expect(await session).toContain('terminating connection')
    await sql('ann', 'ALTER TABLE older RENAME TO newer')
    expect(await sql('eve', 'TABLE newer')).toBe('2')
  })

  it('applies a parameter that needs a restart, and takes a role away', async () => {
    await app.apply({
      postgresql: { parameters: { max_connections: 50 } },
      databases: { shop: { roles: { readonly: [] } } },
    })
    expect(await sql('ann', 'SHOW max_connections')).toBe('50')
    await expect(sql('eve', ITEMS)).rejects.toThrow(/permission denied/)
  })

  it('runs with its changed resource limits as soon as the app is ready again', async () => {
    await app.apply({ resources: { cpu: '0.9', memory: '300Mi' } })
    const [pod] = await list(tenant(), 'pods', 'cnpg.io/instanceName=postgres-db-1,role=primary')
    expect(pod.spec.containers[0].resources.limits).toMatchObject({ cpu: '900m', memory: '300Mi' })
  })

  it('names the quota that keeps the app from growing, and afterwards grows and fails over', async () => {
    const { ask } = tenant().node
    const quota = { metadata: { name: 'small' }, spec: { hard: { 'requests.storage': '1Gi' } } }
    await ask('POST', `${CORE}/resourcequotas`, quota)
    await app.apply({ replicas: 2 }, /^QuotaExceeded: .*small/)
    await ask('DELETE', `${CORE}/resourcequotas/small`)
    await app.reaches(/^Ready: 2 of 2 servers are ready/)
    await app.killPods('cnpg.io/instanceRole=primary')
    await eventually(() => sql('ann', ITEMS)).toEqual('apple')
  })

  it('deleting the app leaves nothing behind', () => app.remove())
}
