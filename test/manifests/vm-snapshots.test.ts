/** VM snapshots, clones and deletion protection through the CLI, on simulated nodes. */
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Cluster, startCluster } from './cluster.ts'

const MANIFEST = `
vmSnapshot: { meta: { name: fresh }, spec: { virtualMachine: web } }
virtualMachine:
  meta: { name: web }
  spec:
    compute: { vcpus: 1, memoryBytes: 1GiB }
    disks:
      - { name: root, newVolume: { spec: { sizeBytes: 8MiB } } }
      - { name: data, newVolume: { spec: { sizeBytes: 8MiB } } }
storagePool: { meta: { name: local }, spec: { node: sim-a-01, kind: file-thin, path: /pool } }
`

let cluster: Cluster

beforeAll(async () => {
  cluster = await startCluster()
  await cluster.ok('apply', MANIFEST)
})

afterAll(() => cluster[Symbol.asyncDispose]())

it('exports a VM snapshot without its volume snapshots', async () => {
  const exported = await cluster.ok('export')
  expect(exported).toContain('name: fresh')
  expect(exported).not.toContain('fresh-root')
  await cluster.ok('diff', exported)
})

it('snapshots, rolls back and clones a running VM', async () => {
  const { ok, run } = cluster
  expect(await ok('vm snapshot create web')).toMatch(
    /web-\d{8}-\d{6} +web +root,data +16MiB +Ready/,
  )
  expect(await ok('vm snapshot show fresh')).toMatch(/root +web-root +fresh-root-vm/)
  expect(await run('vm rollback web fresh')).toMatchObject({
    code: 6,
    stderr: expect.stringContaining('--restart'),
  })
  expect(await ok('vm rollback web fresh --restart --dry-run')).toContain('would be rolled back')
  await ok('vm rollback web fresh --restart')
  expect((await cluster.show('volume', 'web-data')).status.contentUid).toBeDefined()
  expect(await ok('vm clone web --name live --start')).toMatch(/live .*Running/)
  expect(await ok('vm clone --snapshot fresh --name old')).toMatch(/old .*Stopped/)
  expect(await ok('vm snapshot list --vm old -o name')).toBe('')
  expect(await ok('vm snapshot delete fresh')).toBe('vm-snapshot/fresh deleted\n')
})

it.each([
  ['vm', 'virtualMachine', '--cpu 1 --memory 1GiB'],
  ['volume', 'volume', '--size 8MiB'],
])('protects a %s by command and by manifest', async (noun, kind, flags) => {
  const { ok, run } = cluster
  const deleteCode = async (): Promise<number> => (await run(`${noun} delete db --dry-run`)).code
  await ok(`${noun} create db ${flags}`)
  await ok(`${noun} protection enable db`)
  expect(await ok(`${noun} show db`)).toMatch(/Protection: +deletion/)
  expect((await run(`${noun} delete db`)).stderr).toContain(`keelson ${noun} protection disable db`)

  for (const enabled of [false, true]) {
    const manifest = `${kind}: { meta: { name: db }, spec: { deletionProtection: ${enabled} } }`
    await ok('apply', manifest)
    await ok('diff', manifest)
    expect(await deleteCode()).toBe(enabled ? 6 : 0)
  }

  await ok(`${noun} protection disable db`)
  expect(await deleteCode()).toBe(0)
})
