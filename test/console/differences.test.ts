/** The differences in the CLI and the web console, after a real restore without a log. */
import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startCluster } from '../programs/cluster.ts'
import { startBrowser } from './browser.ts'
import { signIn, visibleText } from './user.ts'

const NODE = 'sim-a-01'
const POLL = { interval: 1_000, timeout: 120_000 }

it('lists what a restored state lacks, and continues once that is accepted', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()

  async function ok(line: string): Promise<string> {
    const { code, stderr, stdout } = await cluster.keelson(...line.split(' '))
    expect(code, `${line}: ${stderr}`).toBe(0)
    return stdout
  }

  cluster.startSimulatedNodes(1)
  await cluster.untilOnline(1)
  await ok(`pool create p --node ${NODE} --kind FILE_THIN --path /pool`)
  await ok(`cluster backup create ${cluster.path('backup')}`)
  await ok('volume create newer --size 1GiB')

  await cluster.coordinators[0]!.stop()
  const data = cluster.path('restored')
  execFileSync('deploy/bin/keelson-coordinator', [
    'restore',
    '--keep-tokens',
    '--data',
    data,
    cluster.path('backup'),
  ])
  cluster.startCoordinator(0, `--data=${data}`)
  await cluster.untilServing()

  const differences = (): Promise<string> => ok('cluster differences list')
  await expect.poll(differences, POLL).toMatch(/volume\/newer +sim-a-01 has data/)
  expect(await ok('cluster differences accept --dry-run')).toContain('nothing was changed')
  expect((await cluster.keelson('cluster', 'differences', 'accept')).stderr).toContain('--yes')

  const refused = await cluster.keelson('volume', 'create', 'other', '--size', '1GiB')
  expect(refused.stderr).toContain('keelson cluster differences list')

  await using browser = await startBrowser()
  const { url } = JSON.parse(await ok('console -o json'))
  const { token } = JSON.parse(await ok('cluster token create --user eve --role admin -o json'))
  const user = await signIn(browser, url, token)
  await user.visit('')
  await expect.poll(() => visibleText(user.page.locator('main'))).toContain('volume/newer')
  await user.open('Accept differences')
  expect(await user.command()).toBe('keelson cluster differences accept')

  await user.submit('cluster')
  await expect.poll(differences, POLL).toBe('No node is ahead of the cluster state.\n')
  await ok('volume create other --size 1GiB')
  expect(user.errors).toEqual([])
})
