/** The control plane's life on real systemd, sshd and etcd, in containers. */

import { execFileSync } from 'node:child_process'
import { appendFile, copyFile, cp, readFile, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { gzipSync } from 'node:zlib'
import { RECORD_SCHEMAS } from '@keelson/coordinator/state'
import { PREVIOUS_RELEASE } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import manifest from '../../../package.json' with { type: 'json' }
import { type CommandResult, type Containers, startContainers } from '../containers.ts'

const ROOT = resolve(import.meta.dirname, '../../..')
const build = (script: string): string =>
  execFileSync(join(ROOT, script), { encoding: 'utf8' }).trim()

/** It passes the test run of an upload, but not its start. */
const BROKEN_RELEASE = `
  printf '#!/bin/sh\\n[ "$1" = --version ] && echo 99.0.0 && exit\\necho no luck; exit 1\\n' >keelson-coordinator
  chmod +x keelson-coordinator
  tar -czf broken.tgz keelson-coordinator -C "$0" deploy/systemd`

let release: string
let lab: Containers

beforeAll(() => {
  release = build('deploy/pack-coordinator')
})

/** The server n can run guests. */
function withServers(...names: string[]): void {
  beforeAll(async () => {
    lab = await startContainers({ names, libvirt: names.includes('n') })
    await copyFile(release, join(lab.directory, 'this.tgz'))
    await lab.exec(['sh', '-ec', BROKEN_RELEASE, ROOT])
  })
  afterAll(() => lab.stop())
}

const on = (name: string, script: string): Promise<string> => lab.server(name).ok(script)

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

async function refused(line: string, reason: RegExp): Promise<void> {
  const { code, stderr } = await run(line)
  expect(stderr).toMatch(reason)
  expect(code).not.toBe(0)
}

/** The server w is a witness. */
function setUp(names: string, killAt?: RegExp): Promise<CommandResult> {
  const servers = [...names].map(
    (name) => `${name}=${lab.server(name).address}=${name === 'w' ? 'witness' : ''}`,
  )

  return lab.exec(
    [
      process.execPath,
      join(import.meta.dirname, 'set-up-control-plane.ts'),
      'this.tgz',
      ...servers,
    ],
    killAt,
  )
}

/** Expects these voters, as etcd and the leader see them, and the record written at the start. */
async function expectControlPlane(names: string): Promise<void> {
  const voters = await on(
    names[0]!,
    "keelson-etcdctl member list | awk -F', ' '{ print $3, $6 }' | sort",
  )

  expect(voters.split('\n')).toEqual([...names].map((name) => `${name} false`))
  await expect
    .poll(
      async () => {
        const { status } = JSON.parse(await keelson('cluster status -o json'))
        return {
          coordinators: status.coordinators.map(({ node }: { node: string }) => node).join(''),
          missing: status.missingCoordinators ?? [],
          problems: status.storeMembers.map(({ problem = '' }) => problem),
        }
      },
      { timeout: 120_000 },
    )
    .toEqual({
      coordinators: names.replace('w', ''),
      missing: [],
      problems: [...names].map(() => ''),
    })
  await keelson('tenant show shop')
}

function untilDown(name: string): Promise<void> {
  return expect
    .poll(async () => (await run('cluster coordinator list')).stdout)
    .toMatch(new RegExp(`down .* ${name}$`, 'm'))
}

/** Installs the last release's package, as its manual says. */
async function installPrevious(name: string, flags = ''): Promise<void> {
  const { address, root } = lab.server(name)
  await cp(build('test/lab/image/previous-release'), join(root, 'root'), { recursive: true })
  await on(
    name,
    `dpkg -i /root/keelson_*.deb
    echo 'OPTIONS=--advertise ${address} --servers ${address}:7443 ${flags}' >/etc/keelson/coordinator.env
    systemctl enable --now keelson-coordinator
    until [ -e /var/lib/keelson/config.yaml ]; do sleep 1; done`,
  )
}

async function copyContext(name: string): Promise<void> {
  await copyFile(
    join(lab.server(name).root, 'var/lib/keelson/config.yaml'),
    join(lab.directory, '.config/keelson/config.yaml'),
  )
}

describe('two servers and a witness', () => {
  withServers('a', 'b', 'c', 'w')

  it('are set up although the setup command is killed at each step and an etcd learner dies', async () => {
    for (const step of [/installing/, /creating/, /b: joining/, /b: promoting/]) {
      expect((await setUp('abw', step)).stderr).toMatch(step)
    }

    await lab.server('b').kill()
    await on('a', 'keelson-etcdctl put probe 1')
    await lab.server('b').boot()
    await setUp('abw', /starting the coordinator/)
    expect(await setUp('abw')).toMatchObject({ code: 0 })
    expect(await setUp('wba')).toMatchObject({ stdout: 'unchanged' })
    await keelson('tenant create shop')
    await expectControlPlane('abw')
  })

  it('readmit a reinstalled server only as the replacement of its former member', async () => {
    await lab.server('a').reinstall()
    await untilDown('a')
    expect((await setUp('abw')).stderr).toMatch(/a: has lost its etcd data/)
    await refused('cluster coordinator remove w --yes', /would lose its quorum/)
    await keelson('cluster coordinator replace a @a --yes --release this.tgz', /joining etcd/)
    await expectControlPlane('abw')
  })

  it('replace a dead server, and lock it out with a new etcd CA', async () => {
    await lab.server('b').kill()
    await untilDown('b')
    await keelson('cluster coordinator replace b @c --yes --release this.tgz', /restarting the/)
    await cp(join(lab.server('b').root, 'etc/keelson-etcd'), join(lab.server('a').root, 'old'), {
      recursive: true,
    })

    const readAsB = 'keelson-etcdctl --cert /old/member.pem --key /old/member.key get probe'
    await on('a', readAsB)
    await keelson('cluster etcd-ca rotate', /c: issuing/)
    await expect(on('a', readAsB)).rejects.toThrow()
    await on('w', 'systemctl start keelson-etcd-certificate')
    await expectControlPlane('acw')
  })

  it('roll a broken release back, and upgrade to a working one', async () => {
    const link = (name: string, which: string): Promise<string> =>
      on(name, `readlink /opt/keelson-coordinator/${which}`)

    const before = await link('a', 'current')
    await run('cluster upgrade --release broken.tgz', /checking the coordinator/)
    await refused('cluster upgrade --release broken.tgz', /was rolled back.*no luck/s)
    for (const name of 'acw') expect(await link(name, 'current')).toBe(before)
    await copyFile(release, join(lab.directory, 'next.tgz'))
    await appendFile(join(lab.directory, 'next.tgz'), gzipSync(''))
    await keelson('cluster upgrade --release next.tgz')
    for (const name of 'acw') expect(await link(name, 'previous')).toBe(before)
    expect(JSON.parse(await keelson('cluster upgrade --release next.tgz -o json')).servers).toEqual(
      [],
    )
    await expectControlPlane('acw')
  })

  it('recover from a loss of quorum, after which the lost members cannot form a quorum of their own', async () => {
    await refused('cluster recover @a --yes', /etcd has a quorum/)
    for (const name of 'cw') await lab.server(name).kill()
    await keelson('cluster recover @a --yes', /marking the state/)
    await Promise.all([...'cw'].map((name) => lab.server(name).boot()))
    await expect
      .poll(() => on('c', 'journalctl -u keelson-etcd -b -n 500 -o cat'))
      .toMatch(/permanently removed/)
    await expect(on('c', 'keelson-etcdctl put probe 2')).rejects.toThrow()
    await keelson('cluster coordinator remove c --yes')
    await expectControlPlane('a')
  })

  it('recover from a backup when all members are lost', async () => {
    await keelson('cluster backup create state.backup')
    for (const name of 'aw') await lab.server(name).kill()
    await writeFile(
      join(lab.directory, 'cut.backup'),
      (await readFile(join(lab.directory, 'state.backup'))).subarray(0, 900),
    )
    await refused(
      'cluster recover @c --backup cut.backup --yes --release this.tgz',
      /error: .*backup/,
    )
    await on('c', 'test ! -e /etc/keelson-etcd')
    await keelson('cluster recover @c --backup state.backup --yes --release this.tgz')
    await expectControlPlane('c')
  })
})

describe('a single coordinator and a node from the packages of the last release', () => {
  withServers('a', 'b', 'n')

  /** The process ID of the guest, which has no disk and idles in its firmware. */
  let guest: string
  const guests = (): Promise<string> => on('n', "pgrep -f '^[^ ]*qemu.* guest=' || true")
  const untilOnline = (): Promise<void> =>
    expect.poll(() => keelson('node list')).toMatch(/^n +Online/m)

  it('are upgraded under a running guest, after a rollback to the package', async () => {
    await installPrevious('a')
    await copyContext('a')
    await keelson('tenant create shop')

    const { root } = lab.server('n')
    await cp(build('test/lab/image/previous-release'), join(root, 'root'), { recursive: true })
    await writeFile(
      join(root, 'root/token'),
      JSON.parse(await keelson('cluster join-token create -o json')).token,
    )
    await on(
      'n',
      `printf '%s\\n' 'namespaces=[]' 'cgroup_controllers=[]' remember_owner=0 >>/etc/libvirt/qemu.conf
      systemctl unmask libvirtd && systemctl start libvirtd
      dpkg -i /root/keelson-agent_*.deb
      printf 'KEELSON_SERVER=${lab.server('a').address}:7443\\nOPTIONS=--join-token-file /root/token --label machine.keelson.io/emulation=true\\n' >/etc/keelson/agent.env
      systemctl enable --now keelson-agent`,
    )

    // The node is Online before libvirt has finished probing QEMU.
    await expect.poll(() => keelson('node show n -o json')).toContain('"machine"')
    await on(
      'a',
      'KEELSON_CONFIG=/var/lib/keelson/config.yaml keelson vm create web --cpu 1 --memory 64MiB --timeout 3m',
    )
    await expect.poll(guests).not.toBe('')
    guest = await guests()
    await refused('cluster upgrade --no-agents --release broken.tgz', /was rolled back/)

    const result = JSON.parse(await keelson('cluster upgrade --release this.tgz -o json'))
    expect(result.version).toBe(manifest.version)
    expect(result.nodes).toEqual(['n'])
    expect(await guests()).toBe(guest)
  })

  it('move to etcd and to another server, where the agent and the CLI follow', async () => {
    await refused('cluster coordinator add @b', /coordinator migrate/)
    await keelson('cluster coordinator migrate @a --yes --release this.tgz', /copying/)
    await refused('cluster coordinator remove a --yes', /no other coordinator/)
    await keelson('cluster coordinator replace a @b --yes --release this.tgz', /leaving etcd/)
    await expectControlPlane('b')
    await keelson('cluster coordinator add @n --release this.tgz')
    await expectControlPlane('bn')
    await untilOnline()
    expect(await guests()).toBe(guest)
  })

  it('shut down and start in any order', async () => {
    // The new schema follows a minute after the coordinators have settled.
    await expect
      .poll(async () => JSON.parse(await keelson('cluster status -o json')).status.recordForm)
      .toBe(RECORD_SCHEMAS.newest)

    await keelson('cluster shutdown --yes')
    for (const name of 'bn') await lab.server(name).untilOff()
    for (const name of 'nb') await lab.server(name).boot()
    await expect
      .poll(async () => (await run('cluster start --dry-run')).stdout)
      .toMatch(/would start 1 VM/)
    expect(await guests()).toBe('')
    await keelson('cluster start')
    expect(await guests()).toMatch(/^\d+$/)
    await expectControlPlane('bn')
  })
})

describe('coordinators of the last release on a hand-made etcd', () => {
  withServers('a', 'b')

  it('are upgraded with the leader last, and keep their etcd', async () => {
    const endpoint = `${lab.server('a').address}:2379`
    await on(
      'a',
      `printf 'ETCD_%s_CLIENT_URLS=http://${endpoint}\\n' LISTEN ADVERTISE >/etc/default/etcd
      systemctl unmask etcd && systemctl start etcd`,
    )

    const servers = [...'ab'].map((name) => `${lab.server(name).address}:7443`)
    for (const name of 'ab') {
      await installPrevious(name, `--servers ${servers} --store etcd://${endpoint}`)
    }

    await copyContext('a')

    const { leader } = JSON.parse(await keelson('cluster status -o json')).status
    const result = JSON.parse(await keelson('cluster upgrade --release this.tgz -o json'))
    expect(`${result.servers[1]}:7443`).toBe(leader)
    expect(await keelson('cluster coordinator list')).not.toMatch(
      new RegExp(` ${PREVIOUS_RELEASE.version} |down`),
    )
    await refused(`cluster coordinator remove ${leader} --yes`, /set up by hand/)
  })
})
