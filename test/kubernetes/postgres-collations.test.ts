/** A Postgres app keeps its base image unless asked, and reindexes on a new one. */
import { execFileSync } from 'node:child_process'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { loadApp, type Rendered } from '@keelson/shared/apps'
import { expect, it } from 'vitest'
import { temporaryDirectory } from '../programs/index.ts'

const FILE = join(import.meta.dirname, '../../bundles/apps/postgres.yaml')
const postgres = loadApp(readFileSync(FILE, 'utf8'), FILE)

/** `tag` is that of the existing Cluster, and `podTag` that of its server. */
function render(spec: Record<string, string>, tag?: string, podTag = tag): Rendered {
  const existing = {
    existing: { spec: { imageName: `postgresql:${tag}` } },
    cluster: { status: { instanceNames: ['a-1'] } },
    'pod-a-1': { spec: { containers: [{ name: 'postgres', image: `postgresql:${podTag}` }] } },
    earlierGrants: { status: { succeeded: 1 } },
  }

  const live = tag === undefined ? {} : existing
  return postgres.render({ name: 'a', namespace: 'tenant-shop', spec, live, passwords: {} })
}

it.each([
  [undefined, '', 'trixie'],
  ['18.1', '', 'bullseye'],
  ['18.6-standard-bullseye', '', 'bullseye'],
  ['18.6-standard-bullseye', 'trixie', 'trixie'],
  ['18.6-standard-trixie', '', 'trixie'],
])('an app that runs %s, with the baseImage "%s", gets %s', (tag, baseImage, base) => {
  const { objects, warnings } = render({ baseImage }, tag)
  const imageName = expect.stringMatching(new RegExp(`:18\\.\\d+-standard-${base}$`))
  expect(objects.get('cluster')).toMatchObject({ spec: { imageName } })
  expect(warnings.join().includes('Debian 11')).toBe(base === 'bullseye')
})

it('the Job runs again once the last server has left the old base image', () => {
  const jobWith = (podTag: string): unknown =>
    render({ baseImage: 'trixie' }, '18.6-standard-trixie', podTag).objects.get('grants')!.spec

  expect(jobWith('18.6-standard-trixie')).not.toEqual(jobWith('18.1'))
})

it('a real server finds every row again after its collation has changed', async () => {
  await using temporary = await temporaryDirectory()
  const directory = temporary.path
  const { data } = render({}).objects.get('grantScripts') as unknown as { data: object }
  for (const [name, text] of Object.entries(data)) writeFileSync(join(directory, name), text)

  const [programs] = globSync('/usr/lib/postgresql/*/bin')
  const env = { PATH: `${programs}:/usr/bin:/bin:/usr/sbin`, PGHOST: directory, PGDATA: 'data' }
  const run = (...command: string[]): string =>
    execFileSync('runuser', ['-u', 'postgres', '--', ...command], {
      cwd: directory,
      env,
      encoding: 'utf8',
      stdio: 'pipe',
    })

  const sql = (text: string): string => run('psql', '-XqAt', '-d', 'my shop', '-c', text).trim()
  const fileOf = (index: string): string => sql(`SELECT pg_relation_filenode('${index}')`)
  const found = (): string =>
    sql(`SET enable_seqscan = off; SELECT count(*) FROM generate_series(1, 1000) n
      WHERE (SELECT true FROM items WHERE name = n::text)`)

  execFileSync('chown', ['postgres', directory])
  run('initdb', '--no-sync', '--locale=C', '--encoding=UTF8')
  run('pg_ctl', 'start', '-l', 'log', '-o', `-F -h '' -k ${directory}`)
  using _ = { [Symbol.dispose]: () => void run('pg_ctl', 'stop', '-m', 'immediate') }

  run('createdb', 'my shop')
  sql(`CREATE COLLATION local (provider = icu, locale = 'en');
    CREATE TABLE items (name text COLLATE local PRIMARY KEY);
    CREATE TABLE plain (name text PRIMARY KEY);
    INSERT INTO items SELECT generate_series(1, 1000)`)

  // As another library would: the same collation has another version, and sorts digits as numbers.
  sql(`UPDATE pg_collation SET collversion = '1' WHERE collname = 'local'`)
  const column = sql(`SELECT key FROM pg_collation c, jsonb_each_text(to_jsonb(c))
    WHERE collname = 'local' AND value = 'en' LIMIT 1`)

  sql(`UPDATE pg_collation SET ${column} = 'en-u-kn' WHERE collname = 'local'`)
  expect(Number(found())).toBeLessThan(1000)

  const unaffected = fileOf('plain_pkey')
  run('sh', '-eu', 'reindex.sh')
  expect([found(), fileOf('plain_pkey')]).toEqual(['1000', unaffected])

  const rebuilt = fileOf('items_pkey')
  run('sh', '-eu', 'reindex.sh')
  expect(fileOf('items_pkey')).toBe(rebuilt)
})
