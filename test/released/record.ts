/**
 * `record.ts CHECKOUT DIRECTORY` creates a cluster with a version of Keelson, and records its
 * stored data and responses. Existing recordings are never overwritten.
 */
import { execFileSync } from 'node:child_process'
import { existsSync, globSync } from 'node:fs'
import { cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { KVService } from '@keelson/shared/etcd-api'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { prefixRangeEnd, rangeRequest } from '../../coordinator/src/store/etcd/transactions.ts'
import { createEtcdClient } from '../../coordinator/src/store/index.ts'
import { createCluster } from '../programs/cluster.ts'
import { access, temporaryDirectory } from '../programs/index.ts'
import { askAll, CALLS } from './ask.ts'
import { recordCommands } from './commands.ts'
import { readFiles, writeHostFiles } from './host-files.ts'
import { QUESTIONS } from './questions.ts'
import { serveStored } from './serve.ts'

const unasked = Object.keys(CALLS).filter((call) => !(call in QUESTIONS))
if (unasked.length > 0) throw new Error(`questions.ts does not ask ${unasked.join(', ')}`)

const json = (value: unknown) => `${JSON.stringify(value, null, 1)}\n`

const [checkout, out] = process.argv.slice(2).map((path) => resolve(path))
if (checkout === undefined || out === undefined) throw new Error('record.ts CHECKOUT DIRECTORY')
if (existsSync(out)) throw new Error(`${out} is there: what was released does not change`)

await mkdir(out)

try {
  await record(checkout, out)
} catch (error) {
  await rm(out, { recursive: true })
  throw error
}

async function record(checkout: string, out: string): Promise<void> {
  await using temporary = await temporaryDirectory()
  const made = join(temporary.path, 'made')
  const script = fileURLToPath(new URL('make-cluster', import.meta.url))
  execFileSync(script, [checkout, made], { stdio: 'inherit' })

  const keep = (name: string, content: string | Buffer) =>
    writeFile(join(out, `${name}.gz`), gzipSync(content, { level: 9 }))

  await keep('commands.json', json(await recordCommands(checkout)))

  const data = join(made, 'coordinator')
  await keep('data.mdb', await readFile(join(data, 'store', 'data.mdb')))
  await keep('cluster.backup', await readFile(join(made, 'cluster.backup')))

  const host = join(made, 'sim', 'sim-a-01')
  await writeHostFiles(checkout, host)

  // Leave out the simulated disk, which real nodes do not have.
  await keep('host.json', json(await readFiles(host, '.bin')))
  await keep('etcd.json', json(await inEtcd(checkout, data)))

  // The sample has no metrics history, so the answers must not depend on it.
  await rm(join(data, 'readings'), { recursive: true, force: true })

  // Releases up to 0.3.0 have no server folder.
  const [entry] = globSync('coordinator/src/{,server/}coordinator.ts', { cwd: checkout })
  const { startCoordinator } = await import(join(checkout, entry!))
  await using served = await serveStored(startCoordinator, data)
  await keep('answers.json', json(await askAll(served)))
}

/** The keys and values that etcd has once the cluster was moved there and has been led. */
async function inEtcd(checkout: string, from: string) {
  await using etcd = await startEtcd()
  await using cluster = await createCluster({ programs: checkout, etcd: [etcd.endpoint] })
  await cp(from, cluster.dataOf(0), { recursive: true })

  const store = ['--data', cluster.dataOf(0), '--store', `etcd://${etcd.endpoint}`]
  execFileSync(join(checkout, 'deploy/bin/keelson-coordinator'), ['migrate', ...store])

  // Without other servers, only a leader writes the context.
  const coordinator = cluster.startCoordinator(0, '--servers=')
  await access(cluster.config)
  await coordinator.stop()

  const client = await createEtcdClient({ endpoints: [etcd.endpoint] })
  const range = rangeRequest(client.prefix, { rangeEnd: prefixRangeEnd(client.prefix) })
  const { kvs } = await client.call(KVService.range, range)
  client.close()
  return kvs.map(({ key, value }) => [key.toString('utf8'), value.toString('utf8')])
}
