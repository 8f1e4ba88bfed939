/** The store of a real coordinator is lost, and is restored from the archives of real agents. */
import { cp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { send } from '../../coordinator/src/server/coordinator-fixture.ts'
import { startEtcd } from '../../coordinator/src/store/etcd/fixture.ts'
import { type StartedCluster, startCluster } from '../programs/cluster.ts'
import { access, type Program } from '../programs/index.ts'
import { detachLoops, execute, type Ran } from './cluster.ts'

const LAUNCHER = join(import.meta.dirname, '../../keelson')
const NODES = ['n1', 'n2']

describe.each(['etcd', 'the embedded store'])('a cluster on %s', (store) => {
  const stack = new AsyncDisposableStack()
  let cluster: StartedCluster
  let coordinator: Program
  let endpoint: string | undefined
  let revoked: string
  let device: string
  const agents: Program[] = []

  async function ask(line: string) {
    const ran = await cluster.keelson(...line.split(' '), '-o', 'json')
    expect(ran, line).toMatchObject({ code: 0 })
    return ran.json()
  }

  /** Changes are refused until the nodes have connected. */
  async function untilAccepted(line: string): Promise<void> {
    const outcome = async (): Promise<Ran> => cluster.keelson(...line.split(' '))
    await expect.poll(outcome, { interval: 1_000 }).toMatchObject({ code: 0 })
  }

  /** "@NAME" is a path in the cluster's directory. No call names the store. */
  function restore(line: string): Promise<Ran> {
    const words = line.split(' ').map((word) => word.replace(/^@(.*)/, cluster.path('$1')))
    return execute(LAUNCHER, ['cluster', 'restore', '--data', cluster.dataOf(0), ...words], {})
  }

  async function refusal(line: string): Promise<string> {
    const before = await readdir(cluster.dataOf(0))
    const { code, stderr } = await restore(line)
    expect(code, line).not.toBe(0)
    expect(await readdir(cluster.dataOf(0))).toEqual(before)
    return stderr
  }

  async function loseStore(): Promise<void> {
    await coordinator.stop()
    if (!endpoint) return rm(join(cluster.dataOf(0), 'store'), { recursive: true })

    const everything = JSON.stringify({ key: 'AA==', range_end: 'AA==' })
    const url = `http://${endpoint}/v3/kv/deleterange`
    expect(await (await fetch(url, { method: 'POST', body: everything })).json()).toHaveProperty(
      'deleted',
    )
  }

  /** Copies the store of a stopped coordinator. The result puts that copy back, as by hand. */
  async function snapshotStore(): Promise<() => Promise<void>> {
    const [own, copy] = [join(cluster.dataOf(0), 'store'), cluster.path('snapshot')]
    const etcd = (method: string, body: object): Promise<Response> =>
      fetch(`http://${endpoint}/v3/kv/${method}`, { method: 'POST', body: JSON.stringify(body) })

    if (!endpoint) await cp(own, copy, { recursive: true })

    const range = endpoint && (await etcd('range', { key: 'AA==', range_end: 'AA==' }))
    const { kvs = [] } = (range ? await range.json() : {}) as { kvs?: Record<string, string>[] }

    return async () => {
      await loseStore()
      if (!endpoint) await cp(copy, own, { recursive: true })

      for (const { key, value } of kvs.filter(({ lease }) => !lease)) {
        await etcd('put', { key, value })
      }
    }
  }

  async function start(): Promise<void> {
    coordinator = cluster.startCoordinator()

    // The coordinator may have to replace the token in the context first.
    const exitCode = async (): Promise<number> => (await cluster.keelson('tenant', 'list')).code
    await expect.poll(exitCode, { interval: 1_000 }).toBe(0)
    await cluster.untilOnline(NODES.length)
  }

  function asRevoked(): Promise<Ran> {
    const environment = { KEELSON_CONFIG: cluster.config, KEELSON_TOKEN: revoked }
    return execute(LAUNCHER, ['tenant', 'list'], environment)
  }

  async function asRevokedOverHttp(): Promise<string> {
    const { authority: ca, server } = await access(cluster.config)
    const url = `https://${server}/keelson.v1.ClusterService/GetClusterStatus`
    const headers = { authorization: `Bearer ${revoked}` }
    return send(url, { ca, headers }, {}).then(text, String)
  }

  const ARCHIVES = '--archive @n1/archive --archive @n2/archive'

  beforeAll(async () => {
    endpoint = store === 'etcd' ? stack.use(await startEtcd()).endpoint : undefined
    const flags = ['--lease-seconds=60']
    cluster = stack.use(await startCluster(endpoint ? { etcd: [endpoint], flags } : {}))
    stack.defer(async () => void (await detachLoops(cluster.directory)))
    coordinator = cluster.coordinators[0]!

    for (const node of NODES) {
      const agent = cluster.startAgent(node, `--data=${cluster.path(node)}`)
      stack.defer(() => agent.stop().then(() => undefined))
      agents.push(agent)
    }

    await cluster.untilOnline(NODES.length)

    const { token, userToken } = await ask('cluster token create --user eve --role admin')
    revoked = token
    await ask(`cluster backup create ${cluster.path('backup')}`)
    await writeFile(cluster.path('key'), (await ask('cluster archive-key export')).key)

    await ask(`pool create data --node n1 --kind FILE_THIN --path ${cluster.path('pool')}`)
    await ask('tenant create shop')
    const { volume } = await ask('volume create db --tenant shop --size 8MiB')
    device = volume.status.replicas[0].devicePath
    await writeFile(device, 'precious', { flag: 'r+', flush: true })
    await ask(`cluster token delete ${userToken.id}`)
  })
  afterAll(() => stack.disposeAsync())

  it('rehearses a restore while it runs, and refuses a real one', async () => {
    const { stdout } = await restore(`${ARCHIVES} @backup --dry-run`)
    expect(stdout).toMatch(/^Roll cluster .* 2 node\(s\), 0 VM\(s\) and 1 volume\(s\)/)
    expect(await refusal(`${ARCHIVES} @backup`)).toMatch(/in use|locked|another process/)
  })

  it('refuses bad input with the cause, before any change', async () => {
    await loseStore()

    const key = await readFile(cluster.path('key'), 'utf8')
    await writeFile(cluster.path('wrong'), key.replace(/:\w+$/, `:${'0'.repeat(64)}`))
    expect(await refusal(`${ARCHIVES} --archive-key @wrong`)).toMatch(/key/)
    expect(await refusal('--archive @n1/archive @backup')).toContain('--off n2')

    await cp(cluster.path('n2/archive'), cluster.path('altered'), { recursive: true })
    const log = await readFile(cluster.path('altered/log'))
    await writeFile(cluster.path('altered/log'), log.fill(7, 600, 604))
    expect(await refusal('--archive @n1/archive --archive @altered @backup')).toContain(
      '--ignore-archive n2',
    )

    const unused = endpoint ? 'embedded' : 'etcd://127.0.0.1:1'
    expect(await refusal(`--store ${unused} @backup`)).toContain('the coordinator of')
  })

  it('is where it was after a restore from the key alone', async () => {
    expect(await restore(`${ARCHIVES} --archive-key @key`)).toMatchObject({ code: 0, stderr: '' })
    await start()

    await untilAccepted('volume update shop/db --size 16MiB')
    expect((await readFile(device)).toString('utf8', 0, 8)).toBe('precious')
    expect((await asRevoked()).stderr).toMatch(/token/)
    await ask('cluster verify')
  })

  it('loads an old backup as it is, gives no orders, and still rolls forward afterward', async () => {
    await coordinator.stop()
    expect((await restore('@backup')).stdout).toContain('Its tokens become invalid')
    await start()

    expect(JSON.stringify(await ask('tenant list'))).not.toContain('shop')
    expect((await asRevoked()).stderr).toMatch(/token/)
    expect((await cluster.keelson('tenant', 'create', 'other')).stderr).toContain('differences')

    await coordinator.stop()
    expect((await restore(`${ARCHIVES} @backup`)).stdout).toContain('Roll cluster')
    await start()
    expect((await ask('volume show shop/db')).volume.spec.sizeBytes).toBe(String(16 * 2 ** 20))
    await untilAccepted('tenant create other')
  })

  it('keeps a store that is newer than the archives', async () => {
    for (const node of NODES) {
      await cp(cluster.path(node, 'archive'), cluster.path(`old-${node}`), { recursive: true })
    }

    await ask('tenant create late')
    await coordinator.stop()
    const { stdout } = await restore('--archive @old-n1 --archive @old-n2 --archive-key @backup')
    expect(stdout).toContain('stays as it is')

    await start()
    await ask('tenant show late')
  })

  it('refuses changes and deleted tokens after a rollback by hand, before any node connects', async () => {
    const { token, userToken } = await ask('cluster token create --user mallory --role admin')
    revoked = token
    await coordinator.stop()
    const rollBack = await snapshotStore()
    await start()
    await ask(`cluster token delete ${userToken.id}`)
    await ask('tenant create newest')
    await ask('cluster verify')

    await rollBack()
    for (const agent of agents) agent.setPaused(true)

    try {
      coordinator = cluster.startCoordinator()
      await untilAccepted('tenant list')
      expect((await asRevoked()).stderr).toContain('the store was rolled back')
      expect((await cluster.keelson('tenant', 'create', 'early')).stderr).toContain('on hold')
    } finally {
      for (const agent of agents) agent.setPaused(false)
    }

    await coordinator.stop()
    expect(await restore(`${ARCHIVES} --archive-key @key`)).toMatchObject({ code: 0 })
    await start()
    await ask('tenant show newest')
    await untilAccepted('tenant create early')
    expect((await asRevoked()).stderr).toMatch(/token/)
  })

  it('never accepts a deleted token after its whole server was rolled back', async () => {
    const { token, userToken } = await ask('cluster token create --user trudy --role admin')
    revoked = token
    await coordinator.stop()
    const rollBack = await snapshotStore()
    const revisionFile = join(cluster.dataOf(0), 'last-revision.json')
    const revision = await readFile(revisionFile)
    await start()
    await ask(`cluster token delete ${userToken.id}`)

    await rollBack()
    await writeFile(revisionFile, revision)
    for (const agent of agents) agent.setPaused(true)

    coordinator = cluster.startCoordinator()
    let answer: Promise<Ran>
    try {
      await expect.poll(asRevokedOverHttp, { interval: 200 }).toContain('accepts no token yet')
      answer = asRevoked()
      await delay(2_000)
    } finally {
      for (const agent of agents) agent.setPaused(false)
    }

    expect((await answer).stderr).toMatch(/token is not known/)

    await coordinator.stop()
    expect(await restore(`${ARCHIVES} --archive-key @key`)).toMatchObject({ code: 0 })
    await start()
  })

  it('needs the key that a CA rotation has saved, and says so to an older one', async () => {
    await ask('cluster ca rotate')
    await ask('tenant create rotated')
    await loseStore()

    for (const old of ['@backup', '--archive-key @key']) {
      expect(await refusal(`${ARCHIVES} ${old}`)).toContain('each CA rotation replaces the key')
    }

    const saved = (await readdir(cluster.directory)).find((name) => /^archive-.*key$/.test(name))
    expect(await restore(`${ARCHIVES} @backup --archive-key @${saved}`)).toMatchObject({ code: 0 })
    await start()
    await ask('tenant show rotated')
  })
})
