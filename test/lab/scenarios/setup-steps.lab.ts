/**
 * `cluster init` killed at each step, `cluster reset`, `node add`, the upgrade of a fencer, and
 * growth with a witness.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { RemoteHost } from '@keelson/shared/exec'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installHostNat } from '../../../cli/src/servers/index.ts'
import type { Containers } from '../containers.ts'
import { build, startFreshContainers } from '../fresh-containers.ts'

let site: Containers
let nodeFlags: string[]
let release: string
let initFlags: string[]

const url = (name: string): string => site.server(name).url

async function keelson(...args: string[]): Promise<string> {
  const { code, stderr, stdout } = await site.run(args)
  expect(code, stderr).toBe(0)
  return stdout
}

async function initUntil(step: string, ...args: string[]): Promise<void> {
  const { code, stderr } = await site.run(
    ['cluster', 'init', ...args, ...initFlags],
    new RegExp(step),
  )

  expect(code, `${step}: ${stderr}`).toBeNull()
}

function hostOf(name: string): RemoteHost {
  const server = site.server(name)
  return {
    async run(script, { input = '' } = {}) {
      await writeFile(join(server.root, 'root/input'), input)
      return server.ok(`exec </root/input\n${script}`)
    },
    close: () => undefined,
  }
}

beforeAll(async () => {
  nodeFlags =
    `--pool-directory /mnt/pool --emulation --yes --timeout 4m --agent ${build('deploy/pack-agent')}`.split(
      ' ',
    )
  release = build('deploy/pack-coordinator')
  initFlags = [
    ...nodeFlags,
    '--uplink',
    'none',
    '--transit-encryption',
    'off',
    '--release',
    release,
  ]
  site = await startFreshContainers(['a', 'b', 'c'])
})
afterAll(() => site?.stop())

it('"cluster init" finishes setting up one server after being killed at each step', async () => {
  for (const step of [
    'installing packages',
    'setting up DRBD',
    'installing the release',
    'creating the etcd cluster',
    'starting the coordinator',
    'using the context',
    'starting the agent',
    'creating the pool',
    'creating the default network',
    'storing the defaults',
    'testing a volume',
    'backing up',
  ]) {
    await initUntil(step, url('a'))
  }

  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('do not fail over')
  expect(await keelson('volume', 'list', '-o', 'name')).toBe('')
  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('nothing was changed')

  const key = await keelson('cluster', 'archive-key', 'export')
  const saved = join(site.directory, `.config/keelson/archive-${key.split(':')[1]}.key`)
  expect(await readFile(saved, 'utf8')).toBe(key)
})

it('"cluster reset" resets a partly set up cluster, unless it has a volume', async () => {
  await initUntil('testing a volume', url('b'))
  const merged = await site.run(['cluster', 'init', url('a'), url('b'), ...initFlags])
  expect(merged.stderr).toContain('b: belongs to another cluster')
  await keelson('volume', 'create', 'data', '--size', '8MiB', '--timeout', '4m')

  const reset = ['cluster', 'reset', url('b'), '--yes', '--timeout', '4m']
  expect((await site.run(reset)).stderr).toContain('has the volume "data"')
  await keelson('volume', 'delete', 'data', '--timeout', '4m')
  expect(await keelson(...reset)).toBe('b was reset\n')
  expect(await site.server('b').ok('ls -d /opt/keelson* /etc/keelson/setup.json || true')).toBe('')
})

it('"node add" adds a server only once the cluster can reach it, and blocks VMs from the server\'s subnet', async () => {
  const add = ['--context', 'default', 'node', 'add', url('b'), ...nodeFlags]
  const [a, b] = [site.server('a'), site.server('b')]
  await installHostNat(hostOf('a'), [b.address])
  await b.ok(`ip address add 198.51.100.2/24 dev eth0
    nft 'table inet lab { chain input { type filter hook input priority 0; tcp dport 7000 drop; }; }'`)
  expect((await site.run(add)).stderr).toContain('a: cannot reach b on tcp/7000')
  await b.ok('nft delete table inet lab')
  expect(await keelson(...add)).toBe('node/b is ready\n')

  for (const before of ['true', 'nft flush ruleset; systemctl reload keelson-nat']) {
    expect(await a.ok(`${before}; nft list ruleset`)).toContain('{ 192.0.2.0/24, 198.51.100.0/24 }')
  }

  expect(await keelson(...add)).toBe('node/b is already set up\n')
})

it('"cluster upgrade" rolls back a fencer daemon that fails to start, and upgrades it on the next attempt', async () => {
  const a = site.server('a')
  const words = (line: string): string[] => `--context default ${line}`.split(' ')
  const { token } = JSON.parse(
    await keelson(...words('cluster token create --user fencer --role fencer -o json')),
  )

  const postinst = await readFile(new URL('../../../deploy/deb/postinst', import.meta.url), 'utf8')
  await a.ok(`ln -s keelson-coordinator/current /opt/keelson
    cp /opt/keelson/deploy/systemd/keelson-fencer.service /etc/systemd/system
    echo KEELSON_SERVER=${a.address}:7443 >/etc/keelson/fencer.env
    (set -- configure 0; package=keelson-fencer unit=keelson-fencer\n${postinst})
    cd /etc/keelson/fencer && umask 027
    echo '${token}' >token
    sed -n '/-BEGIN/,/-END/s/^ *//p' /var/lib/keelson/config.yaml >ca.pem
    echo 'nodes: { b: { address: "redfish://127.0.0.1:8443/redfish/v1/Systems/1", username: u, password: p } }' >bmcs.yaml
    systemctl enable -q --now keelson-fencer`)
  await expect
    .poll(() => keelson(...words('node show b -o json')), { interval: 3_000, timeout: 240_000 })
    .toContain('redfish://')

  const upgrade = words(`cluster upgrade --no-agents --release ${release} --timeout 4m -o json`)
  const program = (): Promise<string> =>
    a.ok('readlink /proc/$(systemctl show -P MainPID keelson-fencer)/exe')

  // The fencer's user cannot start a release in this directory.
  await a.ok('mkdir -m 700 /opt/keelson-fencer')
  expect((await site.run(upgrade)).stderr).toContain('fencer a failed, and was rolled back')
  expect(await program()).toMatch(/^\/opt\/keelson-coordinator/)
  await a.ok('chmod 755 /opt/keelson-fencer')
  expect(JSON.parse(await keelson(...upgrade)).fencers).toEqual(['a'])
  expect(await program()).toMatch(/^\/opt\/keelson-fencer/)
  expect(JSON.parse(await keelson(...upgrade)).fencers).toEqual([])
  await a.ok('systemctl stop keelson-fencer')
  expect(JSON.parse(await keelson(...upgrade)).skippedFencers).toMatchObject([{ name: 'a' }])
})

it('grows the cluster to two coordinators and a witness', async () => {
  for (const step of ['learner', 'testing a volume']) {
    await initUntil(step, url('a'), url('b'), '--witness', url('c'))
  }

  const show = async (...args: string[]) => JSON.parse(await keelson(...args, '-o', 'json'))
  const { status } = await show('cluster', 'status')
  expect([status.coordinators.length, status.storeMembers.length]).toEqual([2, 3])
  expect((await show('node', 'show', 'c')).node.spec.witness).toBe(true)
  expect((await show('class', 'show', 'default')).storageClass.spec.replicas).toBe(2)
  expect(await keelson('pool', 'list', '-o', 'name')).toBe('pool/a/default\npool/b/default\n')
})
