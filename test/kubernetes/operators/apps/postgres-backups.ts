/** The archives of a Postgres app through a major upgrade and its deletion, with Barman and S3. */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, it } from 'vitest'
import { addImage } from '../../node/index.ts'
import { installBackupPlugin, UPGRADE_IMAGES } from './cloudnative-pg.ts'
import { ITEMS, postgresClient, SERVER } from './postgres.ts'
import { s3, startSeaweedFs } from './seaweedfs.ts'
import { eventually, list, type Tenant, type TestApp, testApp } from './tenant.ts'

const SHOP = {
  ...SERVER,
  version: 'v16',
  users: { ann: {} },
  databases: { shop: { roles: { admin: ['ann'] } } },
}

const BUCKET = {
  destinationPath: 's3://backups/shop',
  endpointURL: 'http://archive-s3:8333',
  s3CredentialsSecret: { name: 'archive-admin' },
}

const ARCHIVING = {
  backup: { ...BUCKET, enabled: true },
  postgresql: { parameters: { archive_timeout: '20s' } },
}

const ROWS = "SELECT string_agg(n::text, ',' ORDER BY n) FROM numbers"

/** A mounted ext4 grows only with CAP_SYS_RESOURCE. */
function canGrowMounted(): boolean {
  const [, mask] = /^CapEff:\s+(\w+)/m.exec(readFileSync('/proc/self/status', 'utf8'))!
  return (BigInt(`0x${mask}`) & (1n << 24n)) !== 0n
}

export function postgresBackupTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Postgres', 'source')
  const restored = testApp(tenant, 'Postgres', 'again')
  const sql = (query: string, name = 'source') => postgresClient(tenant, name)('ann', query)
  const untilBackedUp = () =>
    eventually(async () => (await app.status()).lastBackup).toMatch(/^\d{4}-/)

  let store: TestApp
  let earlier: string
  let lastArchiveOf16: string
  let lastRowOf16 = 0

  /** Returns a time that the archive can restore, which needs a later transaction. */
  async function archivePoint(next: string): Promise<string> {
    const time = await sql('SELECT now()')
    await sql(next)

    const wal = await sql('SELECT pg_walfile_name(pg_current_wal_lsn())')
    const isArchived = `SELECT last_archived_wal >= '${wal}' FROM pg_stat_archiver`
    await eventually(() => sql(isArchived)).toEqual('t')
    return time
  }

  function restore(version: string, bootstrap: object, state?: RegExp): Promise<void> {
    const source = { enabled: true, oldName: 'postgres-source', ...bootstrap }
    return restored.apply({ ...SHOP, version, backup: BUCKET, bootstrap: source }, state)
  }

  it('shows its archive and the earliest time that it can restore', async () => {
    store = await startSeaweedFs(tenant(), 'archive')
    await s3(tenant(), 'archive', '/backups', '-XPUT')
    for (const image of UPGRADE_IMAGES) await addImage(tenant().node, image)
    await app.apply(SHOP)
    await sql("CREATE TABLE items AS SELECT 'apple' AS name; CREATE TABLE numbers (n int)")
    await installBackupPlugin(tenant().node)
    await app.apply(ARCHIVING)
    await untilBackedUp()

    const { archive, recoverableSince } = await app.status()
    expect(await s3(tenant(), 'archive', '/backups')).toContain(`shop/${archive}/base/`)
    expect(Date.parse(recoverableSince)).toBeLessThan(Date.now())

    await sql("INSERT INTO items VALUES ('pear')")
    earlier = await archivePoint("DELETE FROM items WHERE name = 'apple'")
  }, 3_600_000)

  it('serves the old version again if pg_upgrade fails', async () => {
    await sql('CREATE TABLE obstacle (refused_by_pg_upgrade regproc)')
    await app.apply({ version: 'v17' }, /1 of 1 servers are ready; the upgrade has failed/)
    await eventually(() => sql('SHOW server_version')).toMatch(/^16\./)

    await app.apply({ version: 'v16' })
    await untilBackedUp()
    await sql('DROP TABLE obstacle')
    lastArchiveOf16 = (await app.status()).archive
  })

  it('moves up a major version with every row that a client has written meanwhile', async () => {
    const acknowledged: string[] = []
    const end = new AbortController()

    async function write(): Promise<void> {
      for (let row = 1; !end.signal.aborted; row++) {
        const insert = `INSERT INTO numbers VALUES (${row}); SHOW server_version`
        const version = await sql(insert).catch(() => undefined)
        if (version) acknowledged.push(String(row))
        if (version?.startsWith('16.')) lastRowOf16 = row

        await sleep(1_000)
      }
    }

    await Promise.all([write(), app.apply({ version: 'v17' }).finally(() => end.abort())])
    expect(await sql('SHOW server_version')).toMatch(/^17\./)
    expect(lastRowOf16).toBeGreaterThan(0)
    expect((await sql(ROWS)).split(',')).toEqual(expect.arrayContaining(acknowledged))

    await untilBackedUp()
    await app.apply({ version: 'v16' }, /^Refused: .*cannot be downgraded/)
    await app.apply({ version: 'v17' })
  })

  it('restores a time before the upgrade, and names what is wrong with a request', async () => {
    await restore('v17', { recoveryTime: '2020-01-01 00:00:00+00' }, /outside the backups.* from 2/)
    await restore('v17', { recoveryTime: earlier }, /set version to v16/)
    await restore('v16', { recoveryTime: earlier })
    expect(await sql(ITEMS, 'again')).toBe('apple,pear')
    await restored.remove()
  })

  it('has the last row of the old version in its archive', async () => {
    await restore('v16', { serverName: lastArchiveOf16 })
    expect((await sql(ROWS, 'again')).split(',')).toContain(String(lastRowOf16))
    await restored.remove()
  })

  it('is restored under its own name to a time after the upgrade, and goes on with backups', async () => {
    await sql("INSERT INTO items VALUES ('plum')")
    const recoveryTime = await archivePoint('DELETE FROM items')
    const { archive } = await app.status()
    await app.remove()

    const bootstrap = { enabled: true, oldName: 'postgres-source', recoveryTime }
    await app.apply({ ...SHOP, ...ARCHIVING, version: 'v17', bootstrap })
    expect(await sql(ITEMS)).toBe('pear,plum')

    await untilBackedUp()
    await archivePoint("INSERT INTO items VALUES ('quince')")
    expect((await app.status()).archive).not.toBe(archive)
  })

  it('reports that its backups fail', async () => {
    await app.apply({ backup: { endpointURL: 'http://archive-s3:8333/nothing/there' } })
    await eventually(async () => {
      await sql("INSERT INTO items VALUES ('lost')")
      const { conditions } = await app.status()
      return conditions.find(({ type }: { type: string }) => type === 'BackupsFailing').reason
    }).toEqual('Failed')
  })

  it('is ready with a larger size only when its volume has grown', async () => {
    const [state, storage] = canGrowMounted() ? [/^Ready/, '2Gi'] : [/is growing/, '1Gi']
    await app.apply({ size: '2Gi' }, state)

    const [claim] = await list(
      tenant(),
      'persistentvolumeclaims',
      'cnpg.io/cluster=postgres-source',
    )

    expect(claim.status.capacity.storage).toBe(storage)

    await app.remove()
    await store.remove()
  })
}
