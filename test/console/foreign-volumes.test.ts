/** Foreign volumes in the status and the web console, in the pool of a real agent. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readFile, writeFile } from 'node:fs/promises'
import { expect, it } from 'vitest'
import { detachLoops } from '../e2e/cluster.ts'
import { startCluster } from '../programs/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn } from './user.ts'

const UID = '0a0a0a0a-0000-4000-8000-000000000001'
const DATA = randomBytes(8 * 2 ** 20)
const POLL = { interval: 1_000, timeout: 120_000 }

it('reports a foreign volume, creates one of its name, adopts it and deletes it', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(await startCluster())
  stack.defer(async () => void (await detachLoops(cluster.directory)))

  async function ok(line: string): Promise<string> {
    const { code, stderr, stdout } = await cluster.keelson(...line.split(' '))
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  async function contentOf(volume: string): Promise<Buffer> {
    const { status } = JSON.parse(await ok(`volume show ${volume} -o json`)).volume
    return readFile(status.replicas[0].devicePath)
  }

  const first = cluster.startAgent('n1')
  await cluster.untilOnline(1)
  await ok(`pool create p --node n1 --kind FILE_THIN --path ${cluster.path('pool')}`)
  await first.stop()

  const file = cluster.path('pool', 'volumes', `db.${UID}.img`)
  await writeFile(file, DATA)
  const agent = cluster.startAgent('n1')
  stack.defer(async () => void (await agent.stop()))

  const status = async (): Promise<string> => (await cluster.keelson('cluster', 'status')).stdout
  await expect.poll(status, POLL).toContain('keelson volume foreign list')
  await ok('volume create db --size 8MiB')
  expect((await contentOf('db')).equals(Buffer.alloc(DATA.length))).toBe(true)

  await using browser = await startBrowser()
  const { url } = JSON.parse(await ok('console -o json'))
  const { token } = JSON.parse(await ok('cluster token create --user eve --role admin -o json'))
  const user = await signIn(browser, url, token)
  await user.visit('pools/n1%2Fp')

  await user.open('Adopt foreign volume', { 'Name of the new volume': 'found' })
  expect(await user.command()).toBe(`keelson volume adopt ${UID} --name found`)
  await user.submit()
  await ok('volume wait found')
  expect((await contentOf('found')).equals(DATA)).toBe(true)

  await user.open('Delete foreign volume')
  expect(existsSync(file)).toBe(true)
  await user.submit('n1/p')
  await expect.poll(status, POLL).not.toContain('keelson volume foreign list')
  expect([existsSync(file), (await contentOf('db')).length]).toEqual([false, DATA.length])
  expect(user.errors).toEqual([])
})
