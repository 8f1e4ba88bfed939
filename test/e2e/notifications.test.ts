/** Notifications from a real coordinator with simulated nodes to real receivers. */

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Webhook } from 'standardwebhooks'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type StartedCluster, startCluster } from '../programs/cluster.ts'
import { type TemporaryDirectory, temporaryDirectory, until } from '../programs/index.ts'
import { execute } from './cluster.ts'
import { SMTP_PASSWORD, startReceivers } from './notification-receivers.ts'

let directory: TemporaryDirectory
let receivers: Awaited<ReturnType<typeof startReceivers>>
let cluster: StartedCluster
const path = (name: string) => join(directory.path, name)
const run = (line: string) => cluster.keelson(...line.split(' '))

async function keelson(line: string) {
  const ran = await run(`${line} -o json`)
  expect(ran.code, `${line}: ${ran.stderr}`).toBe(0)
  return ran.json()
}

async function powerRack(action: 'start' | 'stop') {
  const nodes = ['sim-a-01', 'sim-a-02']
  await Promise.all(
    nodes.map((node) => execute('keelson-sim-agent', [action, node, '--data', path('sim')], {})),
  )
}

/** Takes the one message that each receiver must get next, and verifies the signature. */
async function nextMessages() {
  const { mails, posts } = receivers
  await until('both messages', async () => (mails.length > 0 && posts.length > 0) || undefined)
  expect([mails.length, posts.length]).toEqual([1, 1])

  const post = posts.pop()!
  expect(post.path).toBe('/hook?token=hunter2')
  new Webhook((await readFile(path('key'), 'utf8')).trim()).verify(post.body, post.headers)
  return { mail: mails.pop()!, payload: JSON.parse(post.body) }
}

beforeAll(async () => {
  directory = await temporaryDirectory()
  receivers = await startReceivers()
  await writeFile(path('ca.pem'), receivers.caPem)

  const environment = { NODE_EXTRA_CA_CERTS: path('ca.pem'), NO_PROXY: '*' }
  cluster = await startCluster({ directory: directory.path, environment })
  cluster.startSimulatedNodes(6)

  const nodes = await cluster.untilOnline(6)
  for (const node of nodes) {
    await keelson(`pool create sim --node ${node} --kind FILE_THIN --path /pool`)
  }

  await keelson('volume create db --size 1GiB --replicas 3')
})

afterAll(async () => {
  await cluster?.[Symbol.asyncDispose]()
  receivers?.close()
  await directory?.[Symbol.asyncDispose]()
})

it("explains why a test notification fails, without showing the target's secrets", async () => {
  await writeFile(path('password'), 'hunter2\n')
  const login = `--username keelson --password-file ${path('password')}`
  const addresses = '--mail-from keelson@example.com --mail-to ops@example.com,gone@example.com'
  await keelson(`notification-target create mail --url ${receivers.smtpUrl} ${addresses} ${login}`)

  const failure = async (name: string) => (await run(`notification-target test ${name}`)).stderr
  expect(await failure('mail')).toMatch(
    /authentication failed; check the user name and password\n$/,
  )

  await writeFile(path('password'), `\ufeff${SMTP_PASSWORD}\r\n`)
  await keelson(`notification-target update mail ${login}`)
  expect(await failure('mail')).toContain('the mail server refused gone@example.com')
  expect(receivers.mails.splice(0)).toHaveLength(1)

  await keelson(`notification-target create hook --url ${receivers.webhookUrl}/moved`)
  expect(await failure('hook')).toContain('307 Temporary Redirect')
  expect(receivers.posts).toEqual([])
})

it('delivers a test message, and never shows a secret', async () => {
  await writeFile(path('url'), `${receivers.webhookUrl}/hook?token=hunter2\n`)
  await keelson(
    `notification-target update hook --url-file ${path('url')} --save-key ${path('key')}`,
  )
  await keelson('notification-target update mail --mail-to ops@example.com')
  for (const name of ['hook', 'mail']) await keelson(`notification-target test ${name}`)
  const { mail, payload } = await nextMessages()
  expect(mail).toMatch(/^Subject: \[Keelson \w{8}\] Test notification\r$/m)
  expect(payload.type).toBe('cluster.test')

  for (const line of ['notification-target list', 'audit list', 'event list']) {
    expect(JSON.stringify(await keelson(line))).not.toMatch(/hunter2|whsec_|horse/)
  }
})

it('each notification receiver gets one message when a rack is lost, and one when the rack is back', async () => {
  // The interval is shortened only once the cluster has settled, so no timing decides the grouping.
  async function afterBurst(action: 'start' | 'stop', problems: string[]) {
    const group = async (interval: string) => {
      for (const name of ['hook', 'mail']) {
        await keelson(`notification-target update ${name} --group ${interval}`)
      }
    }

    await group('1h')
    await powerRack(action)

    const open = async () => {
      const { findings = [] } = (await run('cluster status -o json')).json().status
      return findings.map(({ count, reason }: Record<string, string>) => `${count} ${reason}`)
    }

    await expect.poll(open, { interval: 1_000 }).toEqual(problems)
    await group('1s')
    return nextMessages()
  }

  const problems = [
    { reason: 'HostOffline', subjects: ['node/sim-a-01', 'node/sim-a-02'] },
    { reason: 'VolumeDegraded', subjects: ['volume/db'] },
  ]

  const lost = await afterBurst('stop', ['2 HostOffline', '1 VolumeDegraded'])
  expect(lost.payload.data).toMatchObject({ opened: problems, resolved: [] })
  expect(lost.mail).toMatch(/^Subject: .* 2 nodes are offline\r$/m)
  expect(lost.mail).toContain('node/sim-a-01, node/sim-a-02')

  const back = await afterBurst('start', [])
  expect(back.payload.data).toMatchObject({ opened: [], resolved: problems, ongoing: [] })
  expect(back.mail).toMatch(/^Subject: .* Resolved: 2 nodes are offline/m)
})

it('sends an alert to PagerDuty, and switches the notification target to other message formats', async () => {
  const create = `notification-target create pager --url ${receivers.webhookUrl} --format pagerduty`
  expect((await run(create)).stderr).toContain('needs --routing-key-file')

  await writeFile(path('token'), '\ufeffhunter3 \r\n')
  await keelson(`${create} --routing-key-file ${path('token')}`)

  async function testAfter(flags: string) {
    await keelson(`notification-target update pager ${flags}`)
    await keelson('notification-target test pager')
    return receivers.posts.splice(0)[0]!
  }

  expect((await testAfter('--no-warnings')).body).toContain('"routing_key":"hunter3"')

  const ntfy = await testAfter(`--format ntfy --access-token-file ${path('token')}`)
  expect(ntfy.headers.authorization).toBe('Bearer hunter3')

  const generic = await testAfter('--format generic')
  expect(JSON.parse(generic.body).type).toBe('cluster.test')
  expect(JSON.stringify([generic, await keelson('audit list')])).not.toContain('hunter3')
})
