/** `cluster restore` over SSH, on real systemd, etcd, coordinators and agents in containers. */
import { execFileSync } from 'node:child_process'
import { copyFile, readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type CommandResult, type Containers, startContainers } from '../containers.ts'
import { itInFull } from './in-full.ts'

const ROOT = resolve(import.meta.dirname, '../../..')
const NAMES = ['a', 'b', 'c']
const RESTORE = 'cluster restore @a @b @c --yes'

let lab: Containers

const on = (name: string, script: string): Promise<string> => lab.server(name).ok(script)
const onAll = (script: string): Promise<string[]> =>
  Promise.all(NAMES.map((one) => on(one, script)))

/** "@a" stands for the SSH address of server a. */
function run(line: string, killAt?: RegExp): Promise<CommandResult> {
  const words = line.replace(/@(\w)/g, (_, name: string) => lab.server(name).url).split(' ')
  return lab.run([...words, '--timeout', '3m'], killAt)
}

/** Kills the command at each of `steps` in turn, then expects it to finish. */
async function keelson(line: string, ...steps: RegExp[]): Promise<string> {
  for (const step of steps) expect((await run(line, step)).stderr).toMatch(step)
  const { code, stderr, stdout } = await run(line)
  expect(code, stderr).toBe(0)
  return stdout
}

async function destroyEtcd(names: readonly string[]): Promise<void> {
  const script = 'systemctl stop keelson-etcd && rm -r /var/lib/keelson-etcd/member'
  for (const name of names) await on(name, script)
}

/** A change is accepted only once every node has confirmed the coordinator's history. */
async function expectWorking(members: readonly string[], tenant: string): Promise<void> {
  const voters = await on('a', "keelson-etcdctl member list | awk -F', ' '{ print $3 }' | sort")
  expect(voters.split('\n')).toEqual(members)
  await keelson('tenant show shop')
  await expect.poll(async () => (await run(`tenant create ${tenant}`)).code).toBe(0)
}

/** Starts the servers, sets their control plane up, and makes each a node. */
function withCluster(names: readonly string[], setUp: () => Promise<void>): void {
  beforeAll(async () => {
    const release = execFileSync(join(ROOT, 'deploy/pack-coordinator'), { encoding: 'utf8' })
    lab = await startContainers({ names })
    await copyFile(release.trim(), join(lab.directory, 'this.tgz'))
    await setUp()
    for (const name of names) await keelson(`node add --agent-only @${name} --name ${name}`)
  })
  afterAll(() => lab?.stop())
}

async function setUpEtcd(names: readonly string[]): Promise<void> {
  const script = join(import.meta.dirname, 'set-up-control-plane.ts')
  const servers = names.map((name) => `${name}=${lab.server(name).address}`)
  const { code, stderr } = await lab.exec([process.execPath, script, 'this.tgz', ...servers])
  expect(code, stderr).toBe(0)
}

async function setUpByHand(): Promise<void> {
  const { address, root } = lab.server('a')
  await copyFile(join(lab.directory, 'this.tgz'), join(root, 'root/this.tgz'))
  await on(
    'a',
    `useradd --system keelson
    mkdir -p /opt/keelson /etc/keelson && tar -xzf /root/this.tgz -C /opt/keelson
    cp /opt/keelson/deploy/systemd/keelson-coordinator.service /etc/systemd/system
    echo 'OPTIONS=--advertise ${address} --servers ${address}:7443' >/etc/keelson/coordinator.env
    systemctl enable --now keelson-coordinator
    until [ -e /var/lib/keelson/config.yaml ]; do sleep 1; done`,
  )

  const context = join(lab.directory, '.config/keelson/config.yaml')
  await copyFile(join(root, 'var/lib/keelson/config.yaml'), context)
}

describe('one server with the embedded store', () => {
  withCluster(['a'], setUpByHand)

  it('is back from the key alone after its data directory is lost', async () => {
    await keelson('tenant create shop')
    await writeFile(join(lab.directory, 'site.key'), await keelson('cluster archive-key export'))
    await on('a', 'systemctl stop keelson-coordinator && rm -r /var/lib/keelson')

    await keelson('cluster restore @a --key-file site.key --yes')
    await keelson('tenant show shop')
  })
})

describe('one server with etcd', () => {
  withCluster(['a'], () => setUpEtcd(['a']))

  it('rolls forward after a backup was loaded as it is, and etcd was destroyed', async () => {
    await keelson('cluster upgrade --release this.tgz --no-agents')
    const key = await keelson('cluster archive-key export')
    const saved = join(lab.directory, `.config/keelson/archive-${key.split(':')[1]}.key`)
    expect(await readFile(saved, 'utf8')).toBe(key)

    await keelson('cluster backup create old.backup')
    await keelson('tenant create shop')
    await keelson('cluster restore @a old.backup --without-archive --yes')
    expect(await keelson('tenant list -o name')).not.toContain('shop')

    await destroyEtcd(['a'])
    await keelson('cluster restore @a old.backup --yes')
    await expectWorking(['a'], 'second')
  })
})

describe('three servers', () => {
  withCluster(NAMES, () => setUpEtcd(NAMES))

  it('brings everything back after all etcd members are destroyed, although it is killed', async () => {
    const created = await keelson('cluster token create --user eve --role admin -o json')
    const { token, userToken } = JSON.parse(created)
    await keelson('cluster backup create old.backup')
    await keelson('tenant create shop')
    await keelson(`cluster token delete ${userToken.id}`)
    await destroyEtcd(NAMES)

    expect((await run('cluster restore @a @b old.backup --yes')).stderr).toContain('still runs')
    expect(await keelson(`${RESTORE} old.backup --dry-run`)).toMatch(/^Roll .*new etcd on a, b, c/s)
    await onAll(
      '! ls -d /etc/keelson-etcd/recovering /var/lib/keelson-restore* 2>/dev/null | grep .',
    )

    await keelson(`${RESTORE} old.backup`, /b: joining etcd/)
    await expectWorking(NAMES, 'second')

    const asEve = ['env', `KEELSON_TOKEN=${token}`, join(ROOT, 'keelson'), 'tenant', 'list']
    expect((await lab.exec(asEve)).stderr).toMatch(/token/)
  })

  itInFull(
    'rolls forward from the saved key, after an old backup was loaded as it is',
    async () => {
      await keelson('cluster upgrade --release this.tgz --no-agents')
      await keelson(`${RESTORE} old.backup --without-archive`)
      expect(await keelson('tenant list -o name')).not.toContain('shop')

      await keelson(RESTORE, /restoring the cluster state/)
      await expectWorking(NAMES, 'third')
    },
  )

  itInFull('continues without a server that is confirmed off', async () => {
    await destroyEtcd(NAMES)
    await lab.server('c').kill()
    await keelson('cluster restore @a @b --off c --yes')
    await expectWorking(['a', 'b'], 'fourth')
  })
})
