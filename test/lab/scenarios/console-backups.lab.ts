/** Backup targets, backups and schedules in the web console, on simulated nodes. */

import { execFileSync } from 'node:child_process'
import { expect, it } from 'vitest'
import { startBrowser } from '../../console/browser.ts'
import { dryRunCopied } from '../../console/copied-command.ts'
import { press } from '../../console/keyboard.ts'
import { signIn, type User, visibleText } from '../../console/user.ts'
import { type Cluster, startCluster } from '../../manifests/cluster.ts'

const shows = ({ page }: User, text: RegExp): Promise<void> =>
  expect.poll(() => visibleText(page.locator('main'))).toMatch(text)

async function createTarget(admin: User, cluster: Cluster): Promise<void> {
  await admin.visit('backup-targets')
  await admin.open('New backup target', {
    Name: 'nas',
    Location: '/mnt/console',
    'Recovery key': 'new',
  })
  await admin.dialog.getByText(/^To continue.*: Key saved outside the cluster/).waitFor()

  const download = admin.page.waitForEvent('download')
  await press(admin.dialog.getByRole('link', { name: 'Download the key' }))
  await admin.fill({ 'Key saved outside the cluster': true })
  expect(await admin.command()).not.toMatch(/[\da-f]{64}/)
  await admin.audit('backup-target-form')
  await admin.submit()
  await admin.visit('backup-targets/nas')
  await shows(admin, /Ready/)

  // A Ready target refuses any key but its own.
  await cluster.ok(`backup-target update nas --key-file ${await (await download).path()}`)
  await admin.open('Edit')
  await press(admin.dialog.getByText('Limits', { exact: true }))
  await admin.fill({ Bandwidth: '50MiB' })
  await admin.submit()
  await shows(admin, /50 MiB\/s/)
  await admin.audit('targets')
}

async function useSchedule(user: User, submit: () => Promise<void>): Promise<void> {
  await user.visit('schedules')
  await user.open('New schedule', {
    Name: 'plan',
    Target: 'nas',
    'Cron expression': '@yearly',
    Kinds: 'Volumes',
  })
  await user.command()
  await user.audit('schedule-form')
  await submit()
  await user.visit('schedules/plan')
  await user.open('Edit', { 'Keep daily': '', 'Keep last': '3', Kinds: 'All', Suspended: true })
  await submit()
  await user.open('Run')
  await submit()
  await shows(user, /Keep last\s+3\s+Last run.*3 succeeded, 0 failed/s)
  await user.audit('schedules')
  await user.open('Delete')
  await submit()
  await shows(user, /There are no schedules yet/)
}

it('an administrator adds a backup target, and a tenant creates, schedules and restores backups', async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  await using cluster = await startCluster()
  await using browser = await startBrowser()
  const { url } = JSON.parse(await cluster.ok('console -o json'))
  const tokenOf = async (flags: string): Promise<string> =>
    JSON.parse(await cluster.ok(`cluster token create --role admin -o json ${flags}`)).token

  const admin = await signIn(browser, url, await tokenOf('--user root'))
  await createTarget(admin, cluster)
  await cluster.ok('pool create local --node sim-a-01 --kind FILE_THIN --path /pool')
  await cluster.ok('tenant create shop')
  await cluster.ok('vm create web --tenant shop --cpu 1 --memory 1GiB --disk 4MiB,replicas=1')
  await cluster.ok('volume create data --tenant shop --size 4MiB --replicas 1')

  const token = await tokenOf('--user ada --tenant shop')
  const user = await signIn(browser, url, token)

  async function submit(confirmation?: string): Promise<void> {
    await dryRunCopied(cluster, await user.command(), token)
    await user.submit(confirmation)
  }

  await user.visit('machines/web')
  await user.open('Back up', { Name: 'first' })
  await submit()
  await shows(user, /first\s+Ready/)
  await user.audit('vm')
  await user.open('Restore', { Name: 'copy' }, user.section('Backups'))
  await user.command()
  await user.audit('restore')
  await submit()
  await user.visit('backup-status')
  await shows(
    user,
    /Backed up\s+vm\/web\s+shop\s+no\s+.* ago\s+.* ago\s+1\s+No backup\s+volume\/data/,
  )
  await user.audit('backup-status')

  await useSchedule(user, submit)

  await user.visit('volumes/data')
  await shows(user, /data-\S+\s+Ready/)
  await user.audit('volume')
  await user.visit('backups?q=vm:web')
  await shows(user, /2 of 4/)
  await user.open('New backup', { Source: 'Volume', Volume: 'data' })
  await user.command()
  await user.audit('new')
  await submit()
  await user.visit('backups/first')
  await user.open('Edit labels', { Labels: 'keep=yes' })
  await submit()
  await user.open('Verify')
  await user.submit()
  await shows(user, /Verified\s+.* ago/)
  await user.audit('backups')
  await user.showMore()
  await user.open('Delete')
  await submit('first')
  await shows(user, /This backup has been deleted/)
  await admin.open('Delete')
  await admin.submit('nas')
  await shows(user, /There are no backups yet/)
  await user.audit('empty-backups')
  expect([...admin.errors, ...user.errors]).toEqual([])
})
