/** A tenant's new or grown volume never shows what another tenant wrote and deleted. */
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import type { LabHost } from '../host.ts'
import { startLab } from '../index.ts'
import { startTang, type Tang } from './key-servers.ts'

const MARKER = 'payroll-of-bank'
const DEVICES = '/run/keelson/volumes'
const MIB = 2 ** 20
/** The LVM pools are small enough to fill, so that every later volume gets used blocks. */
const DISKS = [
  { name: 'thick', sizeBytes: 40 * MIB },
  { name: 'thin', sizeBytes: 52 * MIB },
  { name: 'adopted', sizeBytes: 52 * MIB },
  { name: 'luks-thick', sizeBytes: 56 * MIB },
  { name: 'luks-thin', sizeBytes: 68 * MIB },
  { name: 'zfs', sizeBytes: 256 * MIB },
  { name: 'zfs-thin', sizeBytes: 256 * MIB },
]

const POOLS = [
  ['thick', 'LVM'],
  ['adopted', 'LVM_THIN'],
  ['zfs', 'ZFS'],
  ['file', 'FILE'],
  ['zfs-thin', 'ZFS_THIN'],
  ['file-thin', 'FILE_THIN'],
  ['luks-thick', 'LVM'],
  ['luks-thin', 'LVM_THIN'],
  ['thin', 'LVM_THIN'],
] as const

/** An emulated pool can miss its deadline, and reports freed space only with its next scan. */
const TEMPORARY = /has not answered|cannot be placed/
const MAX_ATTEMPTS = 20

const stack = new AsyncDisposableStack()
let cluster: LabCluster
let n1: LabHost
let tang: Tang

beforeAll(async () => {
  installTools(['test/lab/scenarios/luks'])
  const lab = stack.use(
    await startLab({ name: 'zeroing', hosts: 1, image: 'encryption', disks: DISKS }),
  )

  n1 = lab.host('n1')
  tang = stack.use(await startTang(join(lab.directory, 'tang')))
  cluster = stack.use(await startLabCluster(lab))
  await keelson('cluster settings set node.offline-after=5m')
  for (const tenant of ['bank', 'shop']) await keelson(`tenant create ${tenant}`)
  await keelson('class create drbd --replicas 1 --always-replicated')
  await n1.ok(`yes ${MARKER} | head -c 32M >/tmp/marker; mkdir -p /srv/file /srv/file-thin`)
})
afterAll(() => stack.disposeAsync())

async function keelson(command: string): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    const { code, stderr } = await cluster.run(...command.split(' '), '--timeout', '9m')
    if (code === 0) return

    if (attempt === MAX_ATTEMPTS || !TEMPORARY.test(stderr)) {
      throw new Error(`${command}: ${stderr}`)
    }

    await delay(10_000)
  }
}

function placeOf(pool: string): string {
  if (pool === 'adopted') return '--path old/thin'
  if (pool.startsWith('file')) return `--path /srv/${pool}`

  const disks = `--disks ${n1.disk(pool)}`
  return pool.startsWith('luks')
    ? `${disks} --encrypted --tang ${tang.url}=${tang.thumbprint}`
    : disks
}

/** Writes to every third MiB first, because a thin volume has no chunks until then. */
async function showsMarker(device: string, sizeMib: number): Promise<boolean> {
  const count = await n1.ok(`set -e
    for mib in $(seq 0 3 ${sizeMib - 1}); do
      dd if=/dev/zero of=${device} bs=4K seek=$((mib * 256)) count=1 \\
        oflag=direct conv=nocreat status=none
    done
    dd if=${device} of=/tmp/read bs=1M count=${sizeMib} iflag=direct status=none
    grep -acFm1 ${MARKER} /tmp/read || true`)

  return count !== '0'
}

function fill(device: string): Promise<string> {
  return n1.ok(`dd if=/tmp/marker of=${device} bs=1M count=32 oflag=direct conv=nocreat,fsync`)
}

/** Also proves that `showsMarker` finds a leak. */
async function createLeakingThinPool(): Promise<void> {
  await n1.ok(`set -e
    vgcreate old ${n1.disk('adopted')}
    lvcreate --type thin-pool --zero n --discards nopassdown -L 32M -n thin old
    lvcreate -V 32M -n foreign old/thin`)
  await fill('/dev/old/foreign')
  await n1.ok('blkdiscard /dev/old/foreign')
  expect(await showsMarker('/dev/old/foreign', 4)).toBe(true)
  await n1.ok('blkdiscard /dev/old/foreign')
}

async function leaveMarker(pool: string, kind: string): Promise<void> {
  await keelson(`volume create bank/secret --size 32MiB --pool ${pool}`)
  await fill(`${DEVICES}/bank--secret`)
  await keelson('volume delete bank/secret')

  const isLvm = kind.startsWith('LVM')
  const list = isLvm ? 'lvs' : kind.startsWith('ZFS') ? 'zfs list' : 'find /srv -type f'
  await n1.waitFor(`sleep 10; ! ${list} | grep trash`)

  const disk = pool.startsWith('luks') ? '/dev/mapper/luks-*' : isLvm && n1.disk(pool)
  if (disk) await n1.ok(`dd if=$(ls ${disk}) bs=1M iflag=direct | grep -aqF ${MARKER}`)
}

/** The attach succeeds only if it does not wait for the zeroing, which is held until after it. */
async function attachDuringResize(): Promise<void> {
  const heldTool = `#!/bin/sh
    touch /tmp/zeroing
    while [ ! -e /tmp/go ]; do sleep 3; done
    exec /root/blkdiscard "$@"`

  await n1.ok('tool=$(command -v blkdiscard); cp $tool /root && cat >$tool', { input: heldTool })
  await keelson('volume detach shop/replicated')
  await keelson('volume update shop/replicated --size 10MiB --no-wait')
  await n1.waitFor('sleep 3; test -e /tmp/zeroing')
  await keelson('volume attach shop/replicated --node n1')
  await n1.ok('touch /tmp/go')
  await cluster.untilVolume(
    'shop/replicated',
    ({ status }) => Number(status.actualSizeBytes) === 10 * MIB,
  )
}

it.each(POOLS)('hides deleted data from new and grown volumes in pool %s', async (pool, kind) => {
  if (pool === 'adopted') await createLeakingThinPool()

  await keelson(`pool create ${pool} --node n1 --kind ${kind} ${placeOf(pool)}`)
  await leaveMarker(pool, kind)
  if (pool === 'adopted') await n1.ok('lvchange --zero n old/thin')

  const names = ['plain', 'replicated']
  await keelson(`volume create shop/plain --size 4MiB --pool ${pool}`)
  await keelson(`volume create shop/replicated --size 4MiB --pool ${pool} --class drbd`)
  await keelson('volume attach shop/replicated --node n1')
  expect(await n1.ok(`realpath ${DEVICES}/shop--replicated`)).toContain('drbd')

  for (const name of names) {
    expect(await showsMarker(`${DEVICES}/shop--${name}`, 4), `new ${name}`).toBe(false)
    await n1.ok('cmp -n 4M /tmp/read /dev/zero')
  }

  if (pool === 'thick') await attachDuringResize()

  for (const name of names) {
    await keelson(`volume update shop/${name} --size 10MiB`)
    expect(await showsMarker(`${DEVICES}/shop--${name}`, 10), `grown ${name}`).toBe(false)
    expect(await n1.ok('stat -c %s /tmp/read')).toBe(String(10 * MIB))
  }

  // Scanning idle pools would take much of the emulated CPU.
  await keelson('volume detach shop/replicated')
  await Promise.all(names.map((name) => keelson(`volume delete shop/${name}`)))
  await keelson(`pool delete ${pool} --node n1`)
})
