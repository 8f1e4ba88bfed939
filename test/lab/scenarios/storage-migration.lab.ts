/** Guests write numbered blocks while their disks move between LVM, ZFS and DRBD. */
import { execFileSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { RECOVERY_KEY } from '../../backups/client.ts'
import { startSeaweedFs } from '../../backups/seaweedfs.ts'
import { askerOf, untilPhase } from '../../machines/life.ts'
import { killingVirsh, readBlocks, untilWriting } from '../../machines/storage-migration.ts'
import { installTools } from '../../suites/packages.ts'
import type { LabCluster } from '../cluster.ts'
import { WAIT_MS } from '../guest-shell.ts'
import { type Lab, OUTSIDE, startLab } from '../index.ts'
import { assemble, startVmCluster, VM_NODES } from './counter.ts'
import { startTang } from './key-servers.ts'
import { isEqual } from './replicas.ts'
import { PATIENT } from './storage-cluster.ts'

const DEVICES = '/run/keelson/volumes'
const TRIGGER = '/run/kill-agent'
const started = new AsyncDisposableStack()
let lab: Lab
let cluster: LabCluster
const ask = askerOf((...args) => cluster.run(...args, '--timeout', '20m'))

/** Reads the first MiBs of a volume, up to one that the guest has not reached. */
function reader(node: string, volume: string): () => Promise<Buffer> {
  return async () => {
    const parts: Buffer[] = []
    await lab.host(node).waitFor(`test -e ${DEVICES}/${volume}`)

    do {
      const read = `dd if=${DEVICES}/${volume} bs=1M skip=${parts.length} count=1 iflag=direct status=none`
      parts.push(
        Buffer.from(await lab.host(node).ok(`set -o pipefail; ${read} | base64`), 'base64'),
      )
    } while (parts.at(-1)!.some((byte) => byte !== 0))

    return Buffer.concat(parts)
  }
}

/** Creates an unreplicated volume on n1 that holds the guest. */
async function createDisk(name: string): Promise<void> {
  await ask('node cordon n2')
  await ask(`volume create ${name} --size 16MiB --class single`)
  await ask('node uncordon n2')
  const write = `dd of=${DEVICES}/${name} bs=64K iflag=fullblock conv=sync,fsync`
  await lab.host('n1').ok(write, { input: assemble(lab.directory, 'blocks') })
}

async function startGuest(name: string): Promise<void> {
  await ask(`vm create ${name} --cpu 1 --memory 16MiB --volume ${name}`)
  await untilPhase(ask, name, 'RUNNING')
  await untilWriting(reader('n1', name))
}

async function stopGuest(name: string): Promise<void> {
  await ask(`vm stop ${name} --force`)
  await untilPhase(ask, name, 'STOPPED')
}

/** The checksum of each replica, below DRBD. */
async function checksumsOf(volume: string): Promise<string[]> {
  await cluster.untilVolume(volume, isEqual)
  const script = `set -o pipefail; dd if=$(drbdadm sh-ll-dev $(readlink ${DEVICES}/${volume})) \\
    bs=1M count=16 iflag=direct status=none | md5sum`

  return Promise.all(lab.hosts.map((host) => host.ok(script)))
}

async function createBackupTarget(): Promise<void> {
  const s3 = started.use(await startSeaweedFs())
  const { accessKeyId, location, secretAccessKey } = s3.target('site', OUTSIDE)
  const [key, credentials] = [join(lab.directory, 'key'), join(lab.directory, 's3.env')]
  writeFileSync(key, RECOVERY_KEY)
  writeFileSync(
    credentials,
    `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`,
  )
  await ask(
    `backup-target create s3 --location ${location} --key-file ${key} --credentials-file ${credentials}`,
  )
}

/** Whether the first 256 MiB of a disk of n1 hold the guest's code in plain text. */
function hasPlainGuest(disk: string): boolean {
  const path = join(lab.directory, 'n1/disks', disk)
  const bytes = execFileSync('head', ['--bytes=256M', path], { maxBuffer: 2 ** 29 })
  return bytes.includes(assemble(lab.directory, 'blocks'))
}

/** Creates the pools "main" and "tank", and waits until the node can run VMs. */
async function prepareNode(name: string, mainFlags: string): Promise<void> {
  await ask(`pool create main --node ${name} ${mainFlags}`)
  const disks = `--disks ${lab.host(name).disk('d2')} --wipe --yes`
  await ask(`pool create tank --node ${name} --kind ZFS_THIN ${disks}`)
  const runsVms = async (): Promise<boolean> =>
    (await ask(`node show ${name}`)).node.status.capabilities.includes('machine')

  await vi.waitUntil(runsVms, { timeout: WAIT_MS, interval: 5_000 })
}

beforeAll(async () => {
  lab = started.use(await startLab({ ...VM_NODES, hosts: 2, name: 'storage-migration' }))
  const install = 'cat >/usr/sbin/virsh && chmod +x /usr/sbin/virsh'
  await lab.host('n1').ok(install, { input: killingVirsh(TRIGGER) })
  cluster = started.use(await startVmCluster(lab, ['node.offline-after=5m']))
  await Promise.all([
    prepareNode('n1', `--kind LVM_THIN --disks ${lab.host('n1').disk('d1')} --wipe --yes`),
    prepareNode('n2', '--kind FILE_THIN --path /opt/lab/state/pool'),
  ])
  await ask(`class create single --replicas 1 --pool main ${PATIENT}`)
  await ask(`class create pair --replicas 2 --pool tank ${PATIENT}`)
})
afterAll(() => started.disposeAsync())

it('migrates a disk from thin LVM to two replicas on ZFS, although the agent is killed around the switchover', async () => {
  const n1 = lab.host('n1')
  await createDisk('web')
  await startGuest('web')
  await n1.ok(`echo before --pivot >${TRIGGER}`)

  const migrated = ask('volume migrate web --class pair')
  await Promise.race([n1.waitFor(`test ! -e ${TRIGGER}`), migrated])
  expect((await ask('volume show web')).volume.spec.pool).toBe('main')
  await n1.ok(`echo before resume >${TRIGGER}`)
  await cluster.startAgent('n1')
  await n1.waitFor(`test ! -e ${TRIGGER}`)
  expect((await ask('volume show web')).volume.spec.pool).toBe('tank')
  await cluster.startAgent('n1')
  await migrated
  expect(await untilWriting(reader('n1', 'web'))).toMatchObject({ boots: 1 })
  await stopGuest('web')
  expect(new Set(await checksumsOf('web')).size).toBe(1)
})

it.runIf(process.env.LAB_DRBD9_KO)(
  'live-migrates a VM with its only replica and a snapshot',
  async () => {
    await createDisk('solo')
    await ask('snapshot create empty --volume solo')

    const sum = `dd if=${DEVICES}/solo bs=1M iflag=direct status=none | md5sum`
    const saved = await lab.host('n1').ok(sum)
    await startGuest('solo')
    await ask('vm migrate solo --with-local-disks')
    expect(await untilWriting(reader('n2', 'solo'))).toMatchObject({ boots: 1 })
    await stopGuest('solo')
    await cluster.untilVolume(
      'solo',
      ({ status: { move, replicas } }) =>
        !move && replicas.length === 1 && replicas[0].replication.role === 'Secondary',
    )
    await ask('snapshot rollback empty')
    await ask('volume attach solo --node n2')
    expect(await lab.host('n2').ok(sum)).toBe(saved)
  },
)

it('moves the replicated disk of a stopped VM offline', async () => {
  const before = await checksumsOf('web')
  await ask('volume migrate web --pool main')
  for (const host of lab.hosts) await host.waitFor(`test -e ${DEVICES}/web`)
  expect(await checksumsOf('web')).toEqual(before)
})

it('migrates a disk from a plain to an encrypted pool, and the next backup has every block', async () => {
  installTools(['test/lab/scenarios/luks'])
  const tang = started.use(await startTang(join(lab.directory, 'tang')))
  const disks = `--disks ${lab.host('n1').disk('d3')} --wipe --yes`
  await createBackupTarget()
  await createDisk('secret')
  await ask('backup create plain --volume secret')
  await ask(
    `pool create vault --node n1 --kind LVM_THIN ${disks} --encrypted --tang ${tang.url}=${tang.thumbprint}`,
  )
  await startGuest('secret')
  await ask('volume migrate secret --pool vault --encrypted')
  expect(await untilWriting(reader('n1', 'secret'))).toMatchObject({ boots: 1 })
  await stopGuest('secret')
  expect(['d1', 'd3'].filter(hasPlainGuest)).toEqual(['d1'])
  await ask('backup create encrypted --volume secret')
  await ask('backup restore encrypted --name restored --pool vault')
  expect(await readBlocks(reader('n1', 'restored'))).toEqual(
    await readBlocks(reader('n1', 'secret')),
  )
})
