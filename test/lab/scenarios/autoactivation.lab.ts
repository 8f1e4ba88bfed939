/**
 * Only the agent activates LVM volumes, in new and existing pools. The agent runs as in its
 * container, with the image's LVM settings and without udev's semaphores.
 */
import { execFileSync } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import { AGENT_DATA, type LabCluster, startLabCluster } from '../cluster.ts'
import { type LabHost, startLab } from '../index.ts'
import { startTang } from './key-servers.ts'

const DEVICES = '/run/keelson/volumes'
const PLAIN_POOLS = ['thin', 'thick']
const ADDED_DISKS = PLAIN_POOLS.map((pool) => `${pool}2`)
const DISKS = [...PLAIN_POOLS, ...ADDED_DISKS, 'vault'].map((name) => ({
  name,
  sizeBytes: 2 ** 28,
}))

const LVM_SETTINGS = new URL('../../../deploy/image/lvmlocal.conf', import.meta.url)

/** Prints the disk of a Talos guest. The node has no sfdisk. */
const MAKE_GPT = `truncate -s 8M gpt
  echo name=EPHEMERAL | PATH=$PATH:/sbin sfdisk -q --label gpt gpt
  gzip <gpt | base64`

/** Stores that disk, and makes a guest's physical volume. */
const MAKE_IMAGES = `
  set -e; cd /var; modprobe loop
  truncate -s 8M pv
  base64 -d | gunzip >gpt
  device=$(losetup --find --show pv)
  vgcreate -q guest $device && lvcreate -q -l 1 -n root -Zn guest
  udevadm settle && vgchange -q -an && losetup --detach-all`

/** Activates volume groups and probes the resulting devices, as Talos does. */
const AUTOACTIVATE = `
  udevadm settle; vgchange -qq -aay --autoactivation event || exit
  for device in /dev/dm-*; do blkid -p -o value -s PTTYPE -s TYPE $device; done 2>/dev/null | sort -u`

const stack = new AsyncDisposableStack()
/** The image that each volume begins with. */
const contents = new Map<string, string>()
let cluster: LabCluster
let n1: LabHost

const keelson = (command: string) => cluster.ask(...command.split(' '), '--timeout', '10m')

async function startAgent(): Promise<void> {
  const script = `
    mkdir -p /run/image && cat >/run/image/lvm.conf
    KEELSON_CONTAINER=1 setsid unshare --ipc --mount sh -c 'mount --bind /run/image /etc/lvm &&
      exec /opt/keelson/keelson-agent run --node n1 --server ${cluster.address} --join-token-file /etc/token
    ' </dev/null >>/var/log/keelson-agent.log 2>&1 &`

  await n1.ok(script, { input: await readFile(LVM_SETTINGS, 'utf8') })
}

async function writeToken(path: string, flags = ''): Promise<void> {
  const { token } = await keelson(`cluster join-token create ${flags}`.trim())
  await n1.ok(`umask 077 && cat >${path}`, { input: token })
}

async function write(volume: string, image: string): Promise<void> {
  await n1.ok(`dd if=/var/${image} of=${DEVICES}/${volume} bs=1M conv=nocreat,fsync status=none`)
  contents.set(volume, image)
}

async function expectContents(): Promise<void> {
  await n1.waitFor(`cd ${DEVICES} && ls ${[...contents.keys()].join(' ')} || ! sleep 2`)

  for (const [volume, image] of contents) {
    await n1.ok(`cmp -n 8M /var/${image} ${DEVICES}/${volume}`)
  }

  expect(await n1.ok('udevadm settle; ls /dev/mapper')).not.toMatch(/guest|p1$/m)
}

/** Talos' /etc is read-only, so the agent's udev rules are missing at boot. */
async function rebootWithoutRules(): Promise<void> {
  await n1.ok('rm -f /etc/udev/rules.d/59-keelson.rules && sync')
  await n1.reboot()
}

beforeAll(async () => {
  installTools(['test/lab/scenarios/luks', 'test/lab/scenarios/autoactivation'])
  const lab = stack.use(
    await startLab({ name: 'autoactivation', hosts: 1, image: 'encryption', disks: DISKS }),
  )

  n1 = lab.host('n1')

  const input = execFileSync('sh', ['-ec', MAKE_GPT], { cwd: lab.directory, encoding: 'utf8' })
  await n1.ok(MAKE_IMAGES, { input })
  cluster = stack.use(await startLabCluster(lab, { joining: false }))
  await keelson('cluster settings set node.offline-after=45s')
  await writeToken('/etc/token')
  await startAgent()
  await cluster.untilDisksAreKnown('n1')

  for (const pool of PLAIN_POOLS) {
    const kind = pool === 'thin' ? 'LVM_THIN' : 'LVM'
    await keelson(
      `pool create ${pool} --node n1 --kind ${kind} --disks ${n1.disk(pool)} --wipe --yes`,
    )

    for (const image of ['gpt', 'pv']) {
      await keelson(`volume create ${pool}-${image} --size 8MiB --replicas 1 --pool ${pool}`)
      await write(`${pool}-${image}`, image)
    }
  }
})
afterAll(() => stack.disposeAsync())

it.each(PLAIN_POOLS)('snapshots, clones, rolls back and resizes a %s volume', async (pool) => {
  const volume = `${pool}-gpt`
  await keelson(`snapshot create ${pool}-before --volume ${volume}`)
  await write(volume, 'pv')
  await keelson(`volume clone ${volume} --name ${pool}-clone`)
  contents.set(`${pool}-clone`, 'pv')

  // A busy emulated node does not report in time whether the volume is in use.
  await expect.poll(() => keelson(`snapshot rollback ${pool}-before`)).toBeDefined()
  contents.set(volume, 'gpt')
  await keelson(`volume update ${pool}-pv --size 16MiB`)
  await n1.ok(`cmp -i 8M:0 -n 8M ${DEVICES}/${pool}-pv /dev/zero`)
  await expectContents()
})

it('LVM activates no volume of a new pool at boot, and the agent then activates them', async () => {
  await rebootWithoutRules()
  expect(await n1.ok(AUTOACTIVATE)).toBe('')
  expect(await n1.ok('ls /dev/mapper')).toBe('control')
  await startAgent()
  await expectContents()
})

it('turns autoactivation off in the pools of an earlier release while their volumes are open', async () => {
  await cluster.stopAgent('n1')
  await n1.ok("vgchange -q -an && lvchange -q --setactivationskip n --select 'lv_tags=keelson'")
  expect((await n1.ok(AUTOACTIVATE)).split('\n')).toEqual(
    expect.arrayContaining(['gpt', 'LVM2_member']),
  )
  await n1.ok(`setsid sleep 1d <${DEVICES}/thin-gpt 3<${DEVICES}/thick-gpt &>/dev/null &`)
  await startAgent()
  await n1.waitFor('sleep 5; lvs --noheadings -o lv_attr >/tmp/flags && ! grep -v k /tmp/flags')
  await expectContents()
})

it.each(PLAIN_POOLS)(
  'adds a disk to an older %s pool after autoactivation was turned off',
  async (pool) => {
    const device = await n1.ok(`basename $(realpath ${n1.disk(`${pool}2`)})`)
    await keelson(`disk add n1/${device} --pool ${pool}`)
    await expect
      .poll(
        async () => Number((await keelson(`pool show n1/${pool}`)).storagePool.status.totalBytes),
        { interval: 10_000 },
      )
      .toBeGreaterThan(2 ** 28)
    await keelson(`volume create ${pool}-later --size 8MiB --replicas 1 --pool ${pool}`)
    await write(`${pool}-later`, 'gpt')
  },
)

it('creates an encrypted pool', async () => {
  const { thumbprint, url } = stack.use(await startTang(join(cluster.lab.directory, 'tang')))
  const disk = `--disks ${n1.disk('vault')} --wipe --yes`
  await keelson(
    `pool create vault --node n1 --kind LVM_THIN ${disk} --encrypted --tang ${url}=${thumbprint}`,
  )
  await keelson('volume create secret --size 8MiB --replicas 1 --pool vault')
  await write('secret', 'gpt')
  expect(await n1.ok(`blkid -p -o value -s TYPE ${n1.disk('vault')}`)).toBe('crypto_LUKS')
})

it("LVM autoactivates nothing in an upgraded pool, and its volumes return even after the agent's state is wiped", async () => {
  await rebootWithoutRules()
  await n1.ok(`rm -r ${AGENT_DATA}`)
  expect(await n1.ok(AUTOACTIVATE)).toBe('')
  expect(await n1.ok('ls /dev/mapper')).toBe('control')
  await keelson('node revoke n1')
  await writeToken('/etc/token.n1', '--node n1')
  await startAgent()
  await expectContents()
})

it('deletes a pool, and clears the activation skip flag of an adopted thin pool when Keelson releases it', async () => {
  await keelson('volume delete secret')
  await keelson('pool delete n1/vault')
  await n1.ok(
    `vgcreate -q own ${n1.disk('vault')} && lvcreate -q -T -L 64M own/thin && vgchange -q -an own`,
  )

  const flag = (): Promise<string> =>
    n1.ok('lvs --noheadings --binary -o lv_skip_activation own/thin | xargs')

  await keelson('pool create own --node n1 --kind LVM_THIN --path own/thin')
  await expect.poll(flag).toBe('1')

  // No volume activates an empty pool.
  await cluster.stopAgent('n1')
  await n1.ok('vgchange -q -an own')
  await startAgent()
  await n1.waitFor('test -e /dev/mapper/own-thin || ! sleep 2')
  await keelson('pool delete n1/own')
  expect(await flag()).toBe('0')
})
