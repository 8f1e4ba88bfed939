/** Held deletions in the CLI and the web console, after a real `cluster restore`. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../programs/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, visibleText } from './user.ts'

const NODE = 'sim-a-01'
const POLL = { interval: 1_000, timeout: 120_000 }

it('lists the deletions that are on hold after a cluster restore, and carries out only the confirmed ones', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()

  async function ok(line: string): Promise<string> {
    const { code, stderr, stdout } = await cluster.keelson(...line.split(' '))
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  const held = (): Promise<string> => ok('cluster deletions list -o name')
  const volumes = (): Promise<string> => ok('volume list -o name')

  const node = cluster.startSimulatedNodes(1)
  await cluster.untilOnline(1)
  await ok(`pool create p --node ${NODE} --kind FILE_THIN --path /pool`)
  for (const name of ['a', 'b']) await ok(`volume create ${name} --size 1GiB`)

  // The backup has deletions that the node has not carried out.
  await node.stop()
  for (const name of ['a', 'b']) await ok(`volume delete ${name} --no-wait`)
  await ok(`cluster backup create ${cluster.path('backup')}`)
  await cluster.coordinators[0]!.stop()
  await ok(`cluster restore --data ${cluster.path('restored')} ${cluster.path('backup')}`)
  cluster.startCoordinator(0, `--data=${cluster.path('restored')}`)
  await cluster.untilServing()
  cluster.startSimulatedNodes(1)
  await expect.poll(held, POLL).toContain('volume/a')

  expect(await ok('cluster deletions confirm volume/a --dry-run')).toContain('nothing was changed')
  expect(await ok('cluster deletions list')).toMatch(/volume\/a +sim-a-01 +delete the replica/)

  const mistake = await cluster.keelson('cluster', 'deletions', 'confirm', 'a')
  expect(mistake.stderr).toContain('keelson cluster deletions list')

  await ok(`cluster deletions confirm volume/a --node ${NODE}`)
  await expect.poll(volumes, POLL).toMatch(/^(volume\/)?b\n$/)

  await using browser = await startBrowser()
  const { url } = JSON.parse(await ok('console -o json'))
  const { token } = JSON.parse(await ok('cluster token create --user eve --role admin -o json'))
  const user = await signIn(browser, url, token)
  await user.visit(`hosts/${NODE}`)
  await user.open('Confirm')
  expect(await user.command()).toBe(`keelson cluster deletions confirm volume/b --node ${NODE}`)
  expect(await held()).toBe('volume/b\n')

  await user.submit('volume/b')
  await expect.poll(volumes, POLL).toBe('')
  await expect.poll(() => visibleText(user.page.locator('main'))).not.toContain('Deletions held')
  expect(await ok('cluster deletions list')).toBe('No deletions are held.\n')
  expect(user.errors).toEqual([])
})
