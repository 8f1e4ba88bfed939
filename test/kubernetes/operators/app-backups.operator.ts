/** Postgres and Redis return from a backup target, on the same cluster and on a new one. */
import { cp, mkdir, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { installKeelson, keelson, startNode, type TestNode } from '../node/index.ts'
import { CNPG_PARTS, installCloudNativePg } from './apps/cloudnative-pg.ts'
import { ITEMS, postgresClient, SERVER } from './apps/postgres.ts'
import { installRedis } from './apps/redis.ts'
import { disableLeaderElection } from './apps/suite.ts'
import {
  createTenant,
  eventually,
  list,
  NAMESPACE,
  readSecret,
  type Tenant,
  testApp,
} from './apps/tenant.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

const TITLE = 'Backups of apps'
/** A directory of the node that its agent sees. */
const TARGET = '/var/lib/keelson-agent/target'
const KEY_FILE = '/var/lib/keelson/coordinator/target.key'
const KEY = 'ab'.repeat(32)

let node: TestNode | undefined
let tenant: Tenant

const cli = (line: string) => keelson(node!, ...line.split(' '), '--timeout=15m')
const database = testApp(() => tenant, 'Postgres', 'db')
const cache = testApp(() => tenant, 'Redis', 'cache')
const sql = (app: string, query: string) => postgresClient(() => tenant, app)('ann', query)

async function redis(input: string, service = 'rfrm'): Promise<string> {
  const { password } = await readSecret(tenant, 'redis-cache-auth')
  const host = await node!.serviceAddress(NAMESPACE, `${service}-redis-cache`)
  const env = { REDISCLI_AUTH: password! }
  return (await node!.run('timeout', ['30', 'redis-cli', '-h', host], { env, input })).trim()
}

const readPasswords = () =>
  Promise.all(['postgres-db-credentials', 'redis-cache-auth'].map((one) => readSecret(tenant, one)))

/** Starts a cluster whose target has the files of `copy`, or none. */
async function startSite(copy?: string): Promise<void> {
  node = await startNode(copy ? '' : undefined)
  await installKeelson(node)
  await disableLeaderElection(node)
  await installCloudNativePg(node)
  await installRedis(node)
  tenant = await createTenant(node)

  const target = join(node.root, TARGET)
  await (copy ? cp(copy, target, { recursive: true }) : mkdir(target, { recursive: true }))

  const pod = ['--namespace=keelson', 'keelson-coordinator-0', '--container=coordinator']
  await node.kubectl('exec', ...pod, '--', 'sh', '-c', `echo ${KEY} >${KEY_FILE}`)
  await cli(`backup-target create nas --location ${TARGET} --key-file ${KEY_FILE}`)
}

const isSkipped = lacksParts(TITLE, ...CNPG_PARTS, 'redis-operator') || lacksCharts(TITLE)

describe.skipIf(isSkipped)(TITLE, () => {
  beforeAll(async () => {
    installTools(['test/kubernetes/operators'])
    await startSite()
  })
  afterAll(() => node?.[Symbol.asyncDispose]())

  it('backs up running apps', async () => {
    const databases = { shop: { roles: { admin: ['ann'] } } }
    await Promise.all([
      database.apply({ ...SERVER, replicas: 2, size: '512Mi', users: { ann: {} }, databases }),
      cache.apply({ size: '128Mi' }),
    ])

    await sql('db', "CREATE TABLE items (name text); INSERT INTO items VALUES ('apple')")
    expect(await redis('SET fruit apple')).toBe('OK')
    await eventually(() => redis('INFO persistence')).toMatch('rdb_changes_since_last_save:0')

    await cli(`backup create db --app ${NAMESPACE}/Postgres/db`)
    await cli(`backup create cache --app ${NAMESPACE}/Redis/cache`)
    await sql('db', "INSERT INTO items VALUES ('pear')")

    const status = await cli('backup status --no-headers')
    expect(status.trim().split('\n')).toEqual([
      expect.stringMatching(/Postgres\/db +apps +OK +data/),
      expect.stringMatching(/Redis\/cache +apps +OK +data/),
    ])
  })

  it('restores a copy beside the original, which it never overwrites', async () => {
    await expect(cli('backup restore apps/db')).rejects.toThrow(/already exists|is in use/)

    await cli('backup restore apps/db --name copy')
    expect([await sql('copy', ITEMS), await sql('db', ITEMS)]).toEqual(['apple', 'apple,pear'])

    const claims = await list(tenant, 'persistentvolumeclaims', 'cnpg.io/cluster=postgres-copy')
    expect(claims).toHaveLength(2)
    await testApp(() => tenant, 'Postgres', 'copy').remove()
    expect(await cli('volume list')).not.toContain(claims[0].spec.volumeName.split('--').at(-1))
  })

  it('brings both back on a new cluster, with their passwords, and backs them up again', async () => {
    await cli(`backup create newer --app ${NAMESPACE}/Postgres/db`)
    const passwords = await readPasswords()

    const copy = await mkdtemp(join(tmpdir(), 'keelson-target-'))
    await cp(join(node!.root, TARGET), copy, { recursive: true })
    await node![Symbol.asyncDispose]()
    await startSite(copy).finally(() => rm(copy, { recursive: true }))

    await cli('backup update --all --owner apps')
    await cli('backup restore --all')

    expect(await readPasswords()).toEqual(passwords)
    expect(await sql('db', ITEMS)).toBe('apple,pear')
    expect(await redis('GET fruit')).toBe('apple')
    await eventually(() => redis('GET fruit', 'rfrs')).toEqual('apple')

    await cli('backup-target take-over nas')
    await cli(`backup create again --app ${NAMESPACE}/Postgres/db`)
    expect(await cli('backup list --no-headers')).toMatch(/again +app\/\S+ +nas +Ready/)
  })
})
