/** Claims, pods and snapshots as users of Kubernetes write them, before its own controllers. */
import { readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { DRIVER } from '@keelson/shared/csi'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { start, untilSlowly } from '../programs/index.ts'
import { type Driver, register, startDriver } from './driver.ts'
import { type Claim, claimOf, podOf, snapshotOf } from './objects.ts'
import { kubernetesProgram } from './programs.ts'

let driver: Driver
beforeAll(async () => {
  driver = await startDriver()
})
afterAll(() => driver?.[Symbol.asyncDispose]())

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const PATIENCE = '--timeout=5m'

it('provisions, snapshots, clones and expands volumes for pods, and leaves nothing behind', async () => {
  const { apply, kubectl } = driver.kubernetes
  const { keelson, node } = driver.keelson
  const show = (path: string, ...what: readonly string[]) =>
    kubectl('get', ...what, '--output', `jsonpath=${path}`)

  const has = (what: string, field: string, value: string) =>
    kubectl('wait', `--for=jsonpath={${field}}=${value}`, what, PATIENCE)

  const data: Claim = { name: 'data', mib: 64 }
  const raw: Claim = { name: 'raw', mib: 64, volumeMode: 'Block' }
  await apply(claimOf(data), claimOf(raw), podOf('app', [data, raw]))
  await kubectl('wait', '--for=condition=Ready', 'pod/app', PATIENCE)

  const volumes = (await show('{.items[*].spec.volumeName}', 'pvc')).split(' ')
  const made = (await keelson('volume', 'list', '-o', 'name')).stdout.trim().split('\n')
  expect(made).toEqual(volumes.map((name) => `volume/${name}`).sort())

  const use = '{.spec.nodeName} {.spec.source.persistentVolumeName} {.status.attached}'
  await untilSlowly('both volumes to be attached', async () => {
    const shown = await show(`{range .items[*]}${use}{"\\n"}{end}`, 'volumeattachment')
    return volumes.every((name) => shown.includes(`${node} ${name} true`)) || undefined
  })

  await apply(snapshotOf('monday', 'data'))
  await has('volumesnapshot/monday', '.status.readyToUse', 'true')

  const restored: Claim = {
    name: 'restored',
    mib: 96,
    source: { kind: 'VolumeSnapshot', name: 'monday' },
  }

  const cloned: Claim = {
    name: 'cloned',
    mib: 64,
    volumeMode: 'Block',
    source: { kind: 'PersistentVolumeClaim', name: 'raw' },
  }

  await apply(claimOf(restored), claimOf(cloned), podOf('copies', [restored, cloned]))
  await kubectl('wait', '--for=condition=Ready', 'pod/copies', PATIENCE)
  await has('pvc/restored', '.status.capacity.storage', '96Mi')

  const more = JSON.stringify({ spec: { resources: { requests: { storage: '128Mi' } } } })
  for (const name of ['data', 'raw']) await kubectl('patch', 'pvc', name, '--patch', more)
  await has('pvc/raw', '.status.capacity.storage', '128Mi')

  // The rest of a directory's growth is its kubelet's.
  await kubectl('wait', '--for=condition=FileSystemResizePending', 'pvc/data', PATIENCE)
  await has(`pv/${await show('{.spec.volumeName}', 'pvc/data')}`, '.spec.capacity.storage', '128Mi')

  await kubectl('delete', 'pod,pvc,volumesnapshot', '--all', PATIENCE)

  const left = () => kubectl('get', 'pv,volumesnapshotcontent,volumeattachment', '--output', 'name')
  await untilSlowly('nothing to be left', async () => (await left()) === '' || undefined)

  for (const kind of ['volume', 'snapshot']) {
    expect((await keelson(kind, 'list', '-o', 'name')).stdout).toBe('')
  }

  expect((await keelson('cluster', 'verify')).code).toBe(0)
})

it("reports a claim's problems as events, and provisions no volume twice", async () => {
  const { apply, kubectl } = driver.kubernetes
  const { keelson } = driver.keelson
  const resize = (name: string, storage: string) =>
    kubectl(
      'patch',
      'pvc',
      name,
      '-p',
      JSON.stringify({ spec: { resources: { requests: { storage } } } }),
    )

  const hears = (name: string, message: RegExp) =>
    untilSlowly(`${name} to hear ${message}`, async () => {
      const selector = `--field-selector=involvedObject.name=${name}`
      const events = await kubectl('get', 'events', selector, '-o', 'jsonpath={.items[*].message}')
      return message.test(events) || undefined
    })

  const isBound = (name: string) =>
    kubectl('wait', '--for=jsonpath={.status.phase}=Bound', `pvc/${name}`, PATIENCE)

  const classOf = (name: string, parameters: Readonly<Record<string, string>>) => ({
    apiVersion: 'storage.k8s.io/v1',
    kind: 'StorageClass',
    metadata: { name },
    provisioner: DRIVER,
    parameters,
    allowVolumeExpansion: true,
  })

  const longest = 'n'.repeat(63)
  const now = (name: string, mib = 32) => claimOf({ name, mib, storageClass: 'now' })
  const TIB = 2 ** 20

  await apply(classOf('now', { replicas: '1' }), classOf('early', { class: 'late' }))
  await apply(now(longest), now('huge', 100 * TIB))
  await apply(claimOf({ name: 'early', mib: 32, storageClass: 'early' }))
  await hears(
    'huge',
    /100 TiB is more than the largest pool can provision, e2e\/local with [\d.]+ .iB/,
  )
  await hears('early', /class "late" does not exist/)
  expect((await keelson('class', 'create', 'late', '--replicas', '1')).code).toBe(0)
  await isBound('early')

  await isBound(longest)

  const volumeName = await kubectl('get', 'pvc', longest, '-o', 'jsonpath={.spec.volumeName}')
  const second = now('second')
  await apply({ ...second, spec: { ...second.spec, volumeName } })
  await hears('second', /already bound to a different claim/)
  await resize(longest, '100Ti')
  await hears(longest, /needs 100\.0 TiB more, [\d.]+ .iB can be provisioned/)
  await resize(longest, '64Mi')
  await kubectl(
    'wait',
    '--for=jsonpath={.spec.capacity.storage}=64Mi',
    `pv/${volumeName}`,
    PATIENCE,
  )

  const label = `csi.keelson.io/claim-name=${longest}`
  const found = await keelson('volume', 'list', '--selector', label, '-o', 'name')
  expect(found.stdout.trim()).toBe(`volume/${volumeName}`)
  expect((await keelson('volume', 'list', '-o', 'json')).json().volumes).toHaveLength(2)

  // What was made outlives its class, and can be deleted without it.
  await kubectl('delete', 'storageclass', 'now', 'early')
  await kubectl('delete', 'pvc', '--all', PATIENCE)
  await untilSlowly(
    'nothing to be left',
    async () => (await kubectl('get', 'pv', '-o', 'name')) === '' || undefined,
  )
  expect((await keelson('volume', 'list', '-o', 'name')).stdout).toBe('')
})

it("runs the manual's volume examples with replicas on simulated nodes", async () => {
  const { kubeconfig, kubectl } = driver.kubernetes
  const { directory, keelson, port, run } = driver.keelson
  const token = join(directory, 'token')
  const hosts = start('keelson-sim-agent', [
    'run',
    '--data',
    join(directory, 'hosts'),
    '--server',
    `127.0.0.1:${port}`,
    '--ephemeral',
    '--join-token-file',
    token,
    '--count',
    '3',
    '--log-level',
    'error',
  ])

  try {
    for (const name of ['sim-a-01', 'sim-b-01', 'sim-c-01']) {
      const place = ['--node', name, '--kind', 'FILE_THIN', '--path', '/pool']
      await untilSlowly(name, async () => {
        const { code } = await keelson('pool', 'create', 'fast', ...place)
        return code === 0 || undefined
      })
      await register(driver.kubernetes, name)
    }

    await kubectl('cordon', driver.keelson.node)

    const manual = join(ROOT, 'docs/tutorial/first-kubernetes-volume.md')
    const [, text = ''] = (await readFile(manual, 'utf8')).split('## A pod with a volume')
    const lines = [...text.matchAll(/^```\n(kubectl.*?)^```/gms)].map(([, block]) => block)
    expect(lines).toHaveLength(2)

    const script = join(directory, 'manual')
    await writeFile(script, `set -e\nkeelson() { ${ROOT}keelson "$@"; }\n${lines.join('')}`)

    const environment = {
      KUBECONFIG: kubeconfig,
      KEELSON_CONFIG: join(directory, 'config.yaml'),
      PATH: `${dirname(await kubernetesProgram('kubectl'))}:${process.env.PATH}`,
    }

    expect(await run('/bin/bash', [script], environment)).toMatchObject({ code: 0 })

    for (const name of ['data', 'restored']) {
      await kubectl('wait', '--for=jsonpath={.status.phase}=Bound', `pvc/${name}`, PATIENCE)
    }

    const { volumes } = (await keelson('volume', 'list', '-o', 'json')).json()
    expect(volumes.map(({ spec }: { spec: { replicas: number } }) => spec.replicas)).toEqual([2, 2])
    await kubectl('delete', 'pod,pvc,volumesnapshot', '--all', PATIENCE)
  } finally {
    await hosts.stop()
  }
})
