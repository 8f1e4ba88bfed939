/**
 * `cluster init` killed at each step, `cluster reset`, `node add`, and growth with a witness. The
 * servers are containers, so the kernel modules are only pretended and no volume is replicated.
 */
import { execFileSync } from 'node:child_process'
import { cpSync, mkdtempSync, rmSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Containers, startContainers } from '../containers.ts'

const NAMES = ['a', 'b', 'c']
const PREPARE = `
  echo 'deb [trusted=yes] file:/srv/mirror ./' >/etc/apt/sources.list
  mkdir -p /sys/module 2>/dev/null || { [ "$(stat -fc %T /sys)" = tmpfs ]; mount -o remount,rw /sys; mkdir /sys/module; }
  mount -t tmpfs none /sys/module
  mkdir /sys/module/drbd /sys/module/openvswitch
  echo 9.3.0 >/sys/module/drbd/version
  printf '#!/bin/sh\\necho 9.3.0\\n' >/usr/local/sbin/modinfo && chmod +x /usr/local/sbin/modinfo
  # The agent must not be deceived.
  mkdir -p /etc/systemd/system/keelson-.service.d
  printf '[Service]\\nTemporaryFileSystem=/sys/module\\n' >/etc/systemd/system/keelson-.service.d/lab.conf
  mknod /dev/loop-control c 10 237
  for minor in $(seq 0 63); do mknod /dev/loop$minor b 7 $minor; done
  truncate -s 1G /srv/disk && mkfs.ext4 -q /srv/disk && mount -o loop /srv/disk /mnt`

/** Loop devices outlive a container. */
const DETACH = `systemctl stop keelson-agent || true
  find /mnt -type f -exec losetup -nO NAME -j {} ';' | xargs -r losetup -d`

let site: Containers
let image: string
let nodeFlags: string[]
let initFlags: string[]

function output(script: string): string {
  return execFileSync(resolve(import.meta.dirname, '../../..', script), { encoding: 'utf8' }).trim()
}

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

beforeAll(async () => {
  const fresh = output('test/lab/image/fresh')
  nodeFlags =
    `--pool-directory /mnt/pool --emulation --yes --timeout 4m --agent ${output('deploy/pack-agent')}`.split(
      ' ',
    )
  initFlags = [...nodeFlags, '--uplink', 'none', '--release', output('deploy/pack-coordinator')]
  image = mkdtempSync('/var/tmp/keelson-image-')
  execFileSync('unsquashfs', ['-q', '-n', '-f', '-d', image, join(fresh, 'root.squashfs')])
  cpSync(join(fresh, 'mirror'), join(image, 'srv/mirror'), { recursive: true })
  site = await startContainers({ names: NAMES, image })
  for (const name of NAMES) await site.server(name).ok(PREPARE)
})
afterAll(async () => {
  await Promise.allSettled(NAMES.map((name) => site?.server(name).ok(DETACH)))
  await site?.stop()
  if (image) rmSync(image, { recursive: true })
})

it('finishes one server after being killed at each step', async () => {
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
  ])
    await initUntil(step, url('a'))
  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('do not fail over')
  expect(await keelson('volume', 'list', '-o', 'name')).toBe('')
  expect(await keelson('cluster', 'init', url('a'), ...initFlags)).toContain('nothing was changed')
})

it('resets an unfinished cluster, unless it has a volume', async () => {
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

it('adds that server to the first cluster', async () => {
  const add = ['--context', 'default', 'node', 'add', url('b'), ...nodeFlags]
  expect(await keelson(...add)).toBe('node/b is ready\n')
  expect(await keelson(...add)).toBe('node/b is already set up\n')
})

it('grows to two coordinators and a witness', async () => {
  for (const step of ['learner', 'testing a volume'])
    await initUntil(step, url('a'), url('b'), '--witness', url('c'))
  const show = async (...args: string[]) => JSON.parse(await keelson(...args, '-o', 'json'))
  const { status } = await show('cluster', 'status')
  expect([status.coordinators.length, status.storeMembers.length]).toEqual([2, 3])
  expect((await show('node', 'show', 'c')).node.spec.witness).toBe(true)
  expect((await show('class', 'show', 'default')).storageClass.spec.replicas).toBe(2)
  expect(await keelson('pool', 'list', '-o', 'name')).toBe('pool/a/default\npool/b/default\n')
})
