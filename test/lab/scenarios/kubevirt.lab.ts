/** A KubeVirt guest on DRBD 9, from `vm create` to the restore of its backup. */
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { basename, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { volumeDeviceName } from '../../../agent/src/storage/pools/device-owner.ts'
import { startSeaweedFs } from '../../backups/seaweedfs.ts'
import { runCommand, startNode, type TestNode } from '../../kubernetes/node/index.ts'
import { createTenant, eventually, NAMESPACE } from '../../kubernetes/operators/apps/tenant.ts'
import { addKubeVirtImages } from '../../kubernetes/operators/kubevirt/images.ts'
import { installOperated } from '../../kubernetes/operators/kubevirt/install.ts'
import { lacksCharts, lacksParts } from '../../kubernetes/operators/supplied-parts.ts'
import { askerOf } from '../../machines/life.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { buildImage } from '../fresh-cluster.ts'
import { type Lab, OUTSIDE, startLab } from '../index.ts'
import { FOR_PODS } from '../kubelet.ts'
import { startLayer } from '../kubernetes-layer.ts'
import { joinTestNode, prepareForKubeVirt } from './kubevirt-node.ts'
import { PATIENT } from './storage-cluster.ts'

const TITLE = 'KubeVirt on DRBD'
/** The guest's file system ends at 32 MiB. */
const NOTE_BLOCK = 10_000

const started = new AsyncDisposableStack()
let node: TestNode
let lab: Lab
let cluster: LabCluster
let checksum: string

const ask = askerOf((...args) => cluster.run(...args, '--timeout', '15m'))
const path = (name: string): string => join(lab.directory, name)
const kubectl = (...args: string[]): Promise<string> => node.kubectl('-n', NAMESPACE, ...args)
const statusOf = async (vm: string) => (await ask(`vm show ${vm}`)).virtualMachine.status

async function ssh(login: string, command: string): Promise<string> {
  const options = ['-F/dev/null', '-oBatchMode=yes', `-oUserKnownHostsFile=${path('known_hosts')}`]
  const ran = await cluster.run('vm', 'ssh', login, '-i', path('key'), '--', ...options, command)

  expect(ran.code, ran.stderr).toBe(0)
  return ran.stdout.trim()
}

/** Reads a VM's disk from the replica on n2, where no guest has run. */
async function readDisk(vm: string, filter: string): Promise<string> {
  const [{ volume }] = (await statusOf(vm)).disks
  const uid = (await ask(`volume show ${volume}`)).volume.meta.uid
  const device = `$(ls /dev/*/${volumeDeviceName(uid)})`

  const read = `dd if=${device} bs=1M count=48 iflag=direct status=none`
  return lab.host('n2').ok(`set -o pipefail; ${read} | ${filter}`)
}

const checksumOf = (vm: string): Promise<string> => readDisk(vm, 'md5sum')

/** Serves the lab's SSH guest in place of the catalog's debian-13. */
async function startImageMirror(): Promise<string> {
  const directory = buildImage('ssh-guest')
  const server = createServer(async ({ url = '' }, response) => {
    const content = await readFile(join(directory, basename(url))).catch(() => undefined)
    response.statusCode = content ? 200 : 404
    response.end(content)
  })

  started.defer(() => server.close().closeAllConnections())
  await once(server.listen(0, '127.0.0.1'), 'listening')

  const { port } = server.address() as AddressInfo

  // The coordinator, outside the lab, and the agents use the same URL.
  const forward = `socat TCP-LISTEN:${port},bind=127.0.0.1,fork TCP:${OUTSIDE}:${port}`
  for (const host of lab.hosts) await host.ok(`setsid ${forward} </dev/null &>/dev/null &`)

  return `http://127.0.0.1:${port}`
}

async function createBackupTarget(): Promise<void> {
  const s3 = started.use(await startSeaweedFs())
  const { accessKeyId, location, secretAccessKey } = s3.target('site', OUTSIDE)
  const keys = `AWS_ACCESS_KEY_ID=${accessKeyId}\nAWS_SECRET_ACCESS_KEY=${secretAccessKey}\n`
  await writeFile(path('s3.env'), keys)

  const files = `--save-key ${path('s3.key')} --credentials-file ${path('s3.env')}`
  await ask(`backup-target create s3 --location ${location} ${files}`)
}

describe.skipIf(lacksParts(TITLE, 'kubevirt') || lacksCharts(TITLE))(TITLE, () => {
  beforeAll(async () => {
    node = started.use(await startNode())
    await addKubeVirtImages(node)
    await installOperated(node, ['kubevirt'])
  })

  beforeAll(async () => {
    lab = started.use(
      await startLab({
        name: 'kubevirt',
        image: 'kubevirt',
        hosts: 2,
        memoryMiB: 3_072,
        // n2 only holds replicas: with one CPU, it has none for VMs.
        shape: ({ name }) => ['-smp', name === 'n1' ? '2' : '1'],
      }),
    )
    await prepareForKubeVirt(lab, lab.host('n1'), node)
    await runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', path('key')])

    const agentFlags = [...FOR_PODS, '--label', 'machine.keelson.io/emulation=true']
    const mirror = `image.mirror=${await startImageMirror()}`
    const settings = ['node.offline-after=2m', 'vm.failover-after=5m', mirror]
    cluster = started.use(await startLabCluster(lab, { agentFlags, settings }))

    for (const { disk, name } of lab.hosts) {
      await ask(
        `pool create main --node ${name} --kind LVM_THIN --disks ${disk('d1')} --wipe --yes`,
      )
    }

    await ask(`class create replicated --replicas 2 ${PATIENT}`)
    await createBackupTarget()

    started.use(await startLayer(node, cluster))
    await joinTestNode(lab.host('n1'), node)
    await createTenant(node)
  })

  afterAll(() => started.disposeAsync())

  it('boots a VM from vm create, which answers vm ssh with its key', async () => {
    const size = '--cpu 1 --memory 192MiB --disk 48MiB,class=replicated'
    await ask(`vm create apps/web --image debian-13 ${size} --ssh-key ${path('key.pub')} --no-wait`)

    const write = `echo apple | dd of=/dev/vda bs=4096 seek=${NOTE_BLOCK} conv=fsync`
    const output = await ssh('apps/web', `hostname; ip -4 -o address show eth0; ${write}`)

    const address = await kubectl('get', 'pods', '-ojsonpath={.items[0].status.podIP}')
    expect((await statusOf('apps/web')).engine.name).toBe('KubeVirt')
    expect(output).toMatch(new RegExp(`^web\n.* inet ${address}/`))
  }, 2_400_000)

  it('restores the backup of the running VM byte for byte', async () => {
    checksum = await checksumOf('apps/web')
    await ask('backup create monday --vm apps/web')
    await ask('vm delete apps/web --yes')

    await ask('backup restore apps/monday')

    expect(await checksumOf('apps/web')).toBe(checksum)
    expect(await readDisk('apps/web', `tail -c +${NOTE_BLOCK * 4096 + 1} | tr -d '\\0'`)).toContain(
      'apple',
    )
  })

  it('restores a deleted VMInstance with its manifest and its data, and starts it', async () => {
    const sshKeys = [(await readFile(path('key.pub'), 'utf8')).trim()]
    const resources = { cpu: 1, sockets: 1, memory: '192Mi' }
    const object = (kind: string, spec: object) => ({
      apiVersion: 'apps.cozystack.io/v1alpha1',
      kind,
      metadata: { name: 'db', namespace: NAMESPACE },
      spec,
    })

    const source = { volume: { name: 'seed' } }

    // A booting guest slows the emulated node until snapshots time out.
    const runStrategy = 'Halted'
    const manifests = [
      object('VMDisk', { source, storage: '48Mi', storageClass: 'replicated' }),
      object('VMInstance', {
        disks: [{ name: 'db' }],
        instanceProfile: '',
        resources,
        runStrategy,
        sshKeys,
      }),
    ]

    const field = (name: string) => kubectl('get', 'vminstance/db', `-ojsonpath={.${name}}`)

    await ask('backup restore apps/monday --disk root --name seed')
    await node.apply(...manifests)
    await eventually(() => field('status.phase')).toEqual('Stopped')
    await kubectl('wait', 'vmdisk/db', '--for=condition=Ready', '--timeout=10m')

    const vm = await field('status.machine')
    const spec = await field('spec')
    await ask(`backup create tuesday --vm ${vm}`)
    await kubectl('delete', 'vminstance/db', 'vmdisk/db')
    await ask('volume delete apps/seed --yes')

    await ask('backup restore apps/tuesday')

    await eventually(() => field('spec')).toEqual(spec)
    expect(await checksumOf(vm)).toBe(checksum)

    // The immutable fields are as before, so the tenant's own manifests still apply.
    await node.apply(...manifests)

    await kubectl('patch', 'vminstance/db', '--type=merge', '-p{"spec":{"runStrategy":"Always"}}')
    await eventually(() => field('status.phase')).toEqual('Running')
  }, 2_400_000)
})
