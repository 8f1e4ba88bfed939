/**
 * A tenant's VM on real KubeVirt and CDI, with a guest on two test nodes. Each test builds
 * on the one before. `--update` rewrites the recordings that the fake KubeVirt follows.
 */
import { truncate, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createLogger } from '@keelson/shared/logging'
import { systemRng } from '@keelson/shared/runtime'
import { createFakeClock } from '@keelson/shared/testing'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { stringify } from 'yaml'
import { createKubeVirtFencer, WATCHDOG_MS } from '../../../agent/src/vms/kubevirt-watchdog.ts'
import type { Answer } from '../api.ts'
import { addImage, BUSYBOX, CTL, runCommand, type WorkerNode } from '../node/index.ts'
import { CORE, eventually, NAMESPACE } from './apps/tenant.ts'
import { IMAGE_URL, type Platform, startPlatform } from './kubevirt/platform.ts'
import { dataFile } from './kubevirt/shared-disks.ts'
import { lacksCharts, lacksParts } from './supplied-parts.ts'

type Json = Answer['body']

const GROUP = 'apps.cozystack.io/v1alpha1'
const APPS = `/apis/${GROUP}/namespaces/${NAMESPACE}`
const KUBEVIRT = `/apis/kubevirt.io/v1/namespaces/${NAMESPACE}`
const NAME = 'vm-instance-web'
const WEB = `${APPS}/vminstances/web`
const COPY = `${APPS}/vminstances/copy`
const VM = `${KUBEVIRT}/virtualmachines/${NAME}`
const INSTANCE = `${KUBEVIRT}/virtualmachineinstances/${NAME}`
const BOOT_ID = 'cat /proc/sys/kernel/random/boot_id'
const DISK_BYTES = 2 ** 27

let platform: Platform

const get = async (path: string): Promise<Json> => (await platform.node.ask('GET', path)).body
const kubectl = (...args: string[]) => platform.node.kubectl('-n', NAMESPACE, ...args)
const disks = (...names: readonly string[]): object[] => names.map((name) => ({ name }))

/** Creates an object as the tenant, or merges into its spec. */
async function order(kind: 'VMDisk' | 'VMInstance', name: string, spec: object): Promise<void> {
  const path = `${APPS}/${kind.toLowerCase()}s`
  let answer = await platform.ask('PATCH', `${path}/${name}`, { spec })
  if (answer.status === 404) {
    answer = await platform.ask('POST', path, { apiVersion: GROUP, kind, metadata: { name }, spec })
  }

  expect(answer.status, answer.body.message).toBeLessThan(300)
}

async function keelson(...args: string[]): Promise<void> {
  const { code, stderr } = await platform.keelson.cli(...args)
  expect(code, stderr).toBe(0)
}

/** A condition without its times. */
async function conditionOf(path: string, type: string): Promise<Json> {
  const found = (await get(path)).status?.conditions?.find((one: Json) => one.type === type)
  return { type, status: found?.status, reason: found?.reason, message: found?.message }
}

/** Waits for a condition, as "Status Reason: message". */
function reaches(path: string, state: RegExp, type = 'Ready'): Promise<void> {
  return eventually(async () => {
    const { message = '', reason, status } = await conditionOf(path, type)
    return `${status} ${reason}: ${message}`
  }).toMatch(state)
}

async function runsOn(node: string): Promise<void> {
  await eventually(async () => {
    const [ours, theirs] = [(await get(WEB)).status, (await get(INSTANCE)).status]
    return [ours.phase, ours.host, theirs.phase, theirs.nodeName]
  }).toEqual(['Running', node, 'Running', node])
}

function record(name: string, value: unknown): Promise<void> {
  return expect(stringify(value)).toMatchFileSnapshot(`../kubevirt-recordings/${name}.yaml`)
}

async function launcherPod(): Promise<string> {
  const { nodeName } = (await get(INSTANCE)).status
  const fields = `fieldSelector=status.phase=Running,spec.nodeName=${nodeName}`
  return (await get(`${CORE}/pods?labelSelector=vm.kubevirt.io/name=${NAME}&${fields}`)).items[0]
    .metadata.name
}

async function askGuestAgent(execute: string, parameters: object): Promise<Json> {
  const command = JSON.stringify({ execute, arguments: parameters })
  const virsh = ['virsh', 'qemu-agent-command', '--timeout=60', `${NAMESPACE}_${NAME}`, command]
  const output = await platform.node.kubectl(
    'exec',
    '-n',
    NAMESPACE,
    await launcherPod(),
    '--',
    ...virsh,
  )

  return JSON.parse(output).return
}

function startInGuest(script: string): Promise<Json> {
  return askGuestAgent('guest-exec', {
    path: '/bin/sh',
    arg: ['-c', script],
    'capture-output': true,
  })
}

/** Runs a script in the guest, and returns its output. */
async function inGuest(script: string): Promise<string> {
  await reaches(INSTANCE, /^True/, 'AgentConnected')
  const started = await startInGuest(script)
  for (;;) {
    const result = await askGuestAgent('guest-exec-status', started)
    if (result.exited) return atob(result['out-data'] ?? '').trim()
  }
}

async function volumeOf(disk: string): Promise<Json> {
  const { volume } = (await get(`${APPS}/vmdisks/${disk}`)).status
  return platform.keelson.cluster.volumes.all().get(volume)
}

const fileOf = async (disk: string): Promise<string> =>
  dataFile(platform.node, (await volumeOf(disk)).meta.uid)

const deviceOf = async (disk: string): Promise<string> =>
  (await runCommand('losetup', ['-nO', 'NAME', '--associated', await fileOf(disk)])).trim()

const attachmentsOf = async (disk: string): Promise<string[]> =>
  (await volumeOf(disk)).status.attachments.map(({ node }: Json) => node)

const writing = (word: string): string => `echo ${word} | dd of=$(disk extra) conv=fsync`

/** Writes to the hotplugged disk in the guest, and reads the volume outside. */
async function writeAndVerify(word: string): Promise<void> {
  await inGuest(writing(word))
  expect(await runCommand('head', ['-c', `${word.length}`, await fileOf('extra')])).toBe(word)
}

/** Checks that an action moves the guest without a reboot, and that the old node lets go. */
async function migrates(node: string, action: () => Promise<unknown>): Promise<void> {
  const boot = await inGuest(BOOT_ID)
  await action()
  await runsOn(node)
  expect(await inGuest(BOOT_ID)).toBe(boot)
  await eventually(() => attachmentsOf('root')).toEqual([node])
  await eventually(async () =>
    (await get(INSTANCE)).metadata.finalizers.includes('keelson.io/dual-attach'),
  ).toEqual(false)
}

async function guestCount(node: WorkerNode): Promise<number> {
  return (await node.exec('ps', '-eo', 'args')).split('-name guest=').length - 1
}

/** Only with a failover node can KubeVirt restart the VM elsewhere on its own. */
async function reserveFailoverNode(): Promise<void> {
  const file = join(platform.node.directory, 'policy.yaml')
  const guarantees = [{ failureDomain: 'rack', mode: 'enforce' }]
  await writeFile(file, stringify({ scope: 'cluster', guarantees }))
  await keelson('placement', 'policy', 'set', '--file', file)
  await eventually(async () => JSON.stringify((await get(INSTANCE)).spec)).toMatch('node-1')
}

async function stop(): Promise<void> {
  await platform.virtctl('tenant', 'stop', NAME)
  await reaches(WEB, /^False Stopped/)
  await eventually(() => attachmentsOf('root')).toEqual([])
  await eventually(async () => (await get(INSTANCE)).code).toEqual(404)
}

async function startOnSecondNode(): Promise<void> {
  await keelson('node', 'cordon', 'node-1')
  await platform.virtctl('tenant', 'start', NAME)
  await runsOn('node-2')
  await keelson('node', 'uncordon', 'node-1')
  await reaches(WEB, /^True Running: $/)
}

async function forceDelete(pod: string): Promise<void> {
  expect((await platform.ask('DELETE', `${CORE}/pods/${pod}?gracePeriodSeconds=0`)).status).toBe(
    200,
  )
}

/** Creates a pod that has a disk as a writable block device. */
async function startRival(disk: string): Promise<AsyncDisposable> {
  const container = {
    name: 'rival',
    image: BUSYBOX.name,
    command: ['sh', '-c', 'exec sleep infinity 3<>/dev/disk'],
    volumeDevices: [{ name: 'disk', devicePath: '/dev/disk' }],
  }

  const spec = {
    nodeName: 'node-2',
    terminationGracePeriodSeconds: 1,
    containers: [container],
    volumes: [{ name: 'disk', persistentVolumeClaim: { claimName: `vm-disk-${disk}` } }],
  }

  await addImage(platform.second, BUSYBOX)
  await platform.node.ask('POST', `${CORE}/pods`, { metadata: { name: 'rival' }, spec })
  return { [Symbol.asyncDispose]: async () => void (await kubectl('delete', 'pod/rival')) }
}

const isSkipped = lacksParts('KubeVirt', 'kubevirt', 'cdi') || lacksCharts('KubeVirt')

describe.skipIf(isSkipped)('KubeVirt and CDI', () => {
  beforeAll(async () => {
    platform = await startPlatform()
  }, 3_600_000)
  afterAll(() => platform?.[Symbol.asyncDispose]())

  it('imports a disk from a web server', async () => {
    await order('VMDisk', 'root', { storage: '128Mi', source: { http: { url: IMAGE_URL } } })
    await reaches(`${APPS}/vmdisks/root`, /^True/)
    const { phase, progress } = (
      await get(`/apis/cdi.kubevirt.io/v1beta1/namespaces/${NAMESPACE}/datavolumes/vm-disk-root`)
    ).status

    await record('imported', { phase, progress })
  })

  it('lets the tenant upload a disk', async () => {
    const { node, virtctl } = platform
    await order('VMDisk', 'extra', { storage: '128Mi', source: { upload: {} } })
    await reaches(`${APPS}/vmdisks/extra`, /UploadReady/)

    const file = join(node.directory, 'upload.img')
    await writeFile(file, Buffer.alloc(2 ** 20, 'uploaded'))

    const proxy = await node.serviceAddress('cozy-kubevirt-cdi', 'cdi-uploadproxy')
    const flags = ['--no-create', '--insecure', `--uploadproxy-url=https://${proxy}`]
    await virtctl('tenant', 'image-upload', 'dv', 'vm-disk-extra', `--image-path=${file}`, ...flags)
    await reaches(`${APPS}/vmdisks/extra`, /^True/)
  })

  it('shows why an admission webhook refuses a VM', async () => {
    await keelson('node', 'cordon', 'node-1')
    await order('VMInstance', 'web', { instanceType: 'u1.nano', disks: disks('root') })
    await reaches(WEB, /^False .*KubeVirt refuses the VM/)
    await keelson('node', 'uncordon', 'node-1')

    const { message } = await conditionOf(WEB, 'Ready')
    await record('vm-refusal', /the VM: (.*); change instanceType/.exec(message)![1])
  })

  it('boots a refused VM once its spec is corrected', async () => {
    await order('VMInstance', 'web', { instanceProfile: 'alpine' })
    await runsOn('node-2')
    expect(await inGuest('disk root')).toBe('/dev/vda')
  })

  it('hotplugs a disk', async () => {
    await order('VMInstance', 'web', { disks: disks('root', 'extra') })
    await eventually(
      async () =>
        (await get(INSTANCE)).status.volumeStatus.find(({ name }: Json) => name === 'disk-extra')
          .phase,
    ).toEqual('Ready')
    await eventually(() => inGuest('head -c 8 "$(disk extra)"')).toEqual('uploaded')
    await reaches(WEB, /^True Running: $/)

    const { spec, status } = await get(INSTANCE)
    const extra = (list: readonly Json[]): Json => list.find(({ name }) => name === 'disk-extra')
    const {
      name,
      persistentVolumeClaimInfo: { claimName },
      phase,
      reason,
    } = extra(status.volumeStatus)

    await record('hotplugged', {
      volume: extra(spec.volumes),
      status: { name, persistentVolumeClaimInfo: { claimName }, phase, reason },
    })
  })

  it('migrates a VM with a hotplugged disk when its node enters maintenance mode', async () => {
    await migrates('node-1', () =>
      keelson('node', 'maintenance', 'enable', 'node-2', '--timeout=15m'),
    )
    await writeAndVerify('drained')
    await keelson('node', 'resume', 'node-2', '--leave-vms')
  })

  it('reports a guest that an I/O error has paused', async () => {
    async function resize(bytes: number): Promise<void> {
      await truncate(await fileOf('extra'), bytes)
      await runCommand('losetup', ['--set-capacity', await deviceOf('extra')])
    }

    await resize(0)
    await startInGuest(`sleep 1; ${writing('delayed')}`)
    await reaches(WEB, /^False Paused: paused by an I\/O error/)
    await record('io-error', await conditionOf(INSTANCE, 'Paused'))
    await resize(DISK_BYTES)

    // KubeVirt resumes the guest by itself.
    await reaches(WEB, /^True/)
    await writeAndVerify('resumed')
  })

  // Simulated agents copy no data, so this covers the records only.
  it('backs up the running VM, and restores a disk into a VMDisk', async () => {
    const key = join(platform.node.directory, 'backups.key')
    await keelson('backup-target', 'create', 'nas', '--location=/simulated', `--save-key=${key}`)
    await keelson('backup', 'create', 'monday', '--vm', (await get(WEB)).status.machine)
    await keelson('backup', 'restore', 'monday', '--disk=root', '--name=old-root')
    await order('VMDisk', 'restored', {
      storage: '128Mi',
      source: { volume: { name: 'old-root' } },
    })
    await reaches(`${APPS}/vmdisks/restored`, /^True/)
    await keelson('volume', 'delete', 'old-root')
    await reaches(WEB, /^True Running: $/)
  })

  // KubeVirt's new attachment pod also gets the disk that the guest already has open.
  it('hotplugs a second disk', async () => {
    await order('VMInstance', 'web', { disks: disks('root', 'extra', 'restored') })
    await eventually(() => inGuest('disk restored')).toMatch(/^\/dev\/vd/)
    await writeAndVerify('second')
  })

  it('unplugs the hotplugged disks', async () => {
    await order('VMInstance', 'web', { disks: disks('root') })
    await eventually(async () => (await get(INSTANCE)).status.volumeStatus.length).toEqual(1)
    await eventually(() => attachmentsOf('extra')).toEqual([])
    expect(await inGuest('ls /dev/vd?')).toBe('/dev/vda')
    await reaches(WEB, /^True Running: $/)
  })

  it('migrates a VM on "virtctl migrate" while a restart is pending', async () => {
    await order('VMInstance', 'web', { cloudInitSeed: 'again' })
    await reaches(WEB, /pending changes take effect at the next start/)
    await record('restart-required', await conditionOf(VM, 'RestartRequired'))
    await migrates('node-2', () => platform.virtctl('admin', 'migrate', NAME))
  })

  it('migrates a VM when "kubectl drain" empties its node', async () => {
    await migrates('node-1', () =>
      kubectl('drain', 'node-2', '--ignore-daemonsets', '--delete-emptydir-data'),
    )
    await kubectl('uncordon', 'node-2')
  })

  it('keeps a VM off after "virtctl stop"', async () => {
    await stop()
    for (const path of [WEB, VM]) expect((await get(path)).spec.runStrategy).toBe('Halted')
  })

  it('starts a VM on "virtctl start", but not while a pod uses its disk', async () => {
    await keelson('node', 'cordon', 'node-1')

    {
      await using _ = await startRival('root')
      await reaches(`${CORE}/pods/rival`, /^True/)
      await platform.virtctl('tenant', 'start', NAME)

      await reaches(WEB, /^False .*pod rival can still write to the volume/)
      expect(await guestCount(platform.second)).toBe(0)
    }

    await runsOn('node-2')
  })

  it('restores the backup to a running VMInstance', async () => {
    await keelson('node', 'uncordon', 'node-1')
    await keelson('backup', 'restore', 'monday', '--name=copy')
    await reaches(COPY, /^False Stopped/)

    const spec = { instanceProfile: 'alpine', disks: disks('copy-root', 'copy-extra') }
    expect((await get(COPY)).spec).toMatchObject(spec)

    await keelson('node', 'cordon', 'node-1')
    await order('VMInstance', 'copy', { runStrategy: 'Always' })
    await reaches(COPY, /^True Running/)
    await keelson('node', 'uncordon', 'node-1')

    // The disk keeps its source, but CDI must not import that over the restored data.
    expect((await get(`${APPS}/vmdisks/copy-root`)).spec.source.http.url).toBe(IMAGE_URL)
    expect(await kubectl('get', 'datavolumes')).not.toContain('copy')
  })

  it('refuses to give a pod a disk that a guest still writes to', async () => {
    await order('VMInstance', 'web', { disks: disks('root', 'extra') })
    await eventually(() => inGuest('disk extra')).toMatch(/^\/dev\/vd/)
    await startInGuest(`while sleep 1; do ${writing('$(date +%s)')}; done 2>/dev/null`)

    await using _ = await startRival('extra')
    await eventually(() => kubectl('events', '--for=pod/rival')).toMatch('still writes to the')
  })

  it('does not give the disks of a force-deleted guest to another guest on the same node', async () => {
    const { second } = platform
    const pidOf = async (program: string) =>
      (await second.exec('pgrep', '-f', `^/usr/bin/${program} .*--name ${NAME}`)).trim()

    // Without its shim, the kubelet cannot kill the pod.
    const shim = await second.exec('ps', '-o', 'ppid=', await pidOf('virt-launcher-monitor'))
    const hung = [shim.trim(), await pidOf('virt-launcher')]
    await second.exec('kill', '-STOP', ...hung)
    await forceDelete(await launcherPod())
    await order('VMInstance', 'web', { disks: disks('root') })
    await reaches(WEB, /^False .*a VM on this node still writes to the volume/)

    await order('VMInstance', 'copy', { disks: disks('copy-root', 'copy-extra', 'extra') })
    await reaches(COPY, /disk "extra" is still in use/)
    await platform.virtctl('admin', 'addvolume', 'vm-instance-copy', '--volume-name=vm-disk-extra')
    await eventually(() => kubectl('events')).toMatch(/hp-volume-.*still writes to the volume/)

    const lastWrite = async () => runCommand('head', ['-c10', await fileOf('extra')])
    await eventually(lastWrite).toEqual(expect.not.stringContaining(await lastWrite()))
    expect(await guestCount(second)).toBe(2)

    await kubectl(
      'delete',
      'vminstance/copy',
      'vmdisk/copy-root',
      'vmdisk/copy-extra',
      '--wait=false',
    )
    await second.exec('kill', '-CONT', ...hung)
    await eventually(async () => (await get(COPY)).code).toEqual(404)
    await reaches(WEB, /^True|stop the VM and start it again/)
    await stop()
    await startOnSecondNode()
    expect(await guestCount(second)).toBe(1)
  })

  it('starts no second guest when the launcher pod is force-deleted during a migration', async () => {
    const { node, second } = platform
    await reserveFailoverNode()

    // Either of them would end the old guest.
    await second.exec('sh', '-c', 'kill -STOP $(pgrep -x "kubelet|virt-handler")')
    await node.kubectl('cordon', 'node-2')

    // With this selector, the layer leaves the migration to KubeVirt.
    await platform.virtctl('admin', 'migrate', NAME, '--addedNodeSelector=kubernetes.io/os=linux')
    await eventually(async () => (await get(INSTANCE)).status.migrationState.targetNode).toEqual(
      'node-1',
    )
    expect((await attachmentsOf('root')).sort()).toEqual(['node-1', 'node-2'])
    expect((await get(INSTANCE)).metadata.finalizers).toContain('keelson.io/dual-attach')
    await forceDelete(await launcherPod())
    await reaches(WEB, /^False .*cannot attach vm-disk-root on node-1: .* still attached on node-2/)
    expect(await attachmentsOf('root')).toEqual(['node-2'])
    expect([await guestCount(node), await guestCount(second)]).toEqual([0, 1])
  })

  it('kills a guest that outlived its force-deleted pod when its volume has no quorum', async () => {
    const device = await deviceOf('root')
    const clock = createFakeClock({ now: 0 })
    const standing = { peerVerdict: 'Refused', isUsable: true, sizeBytes: DISK_BYTES } as const
    const fence = createKubeVirtFencer({
      clock,
      rng: systemRng,
      log: createLogger({ process: 'agent', level: 'silent' }),
      deviceOf: () => device,
      cluster: {
        isCoordinatorConnected: () => false,
        standings: () => new Map([['root', standing]]),
      },
    })

    await fence()
    await clock.advance(WATCHDOG_MS)
    await fence()
    await eventually(() => guestCount(platform.second)).toEqual(0)
  })

  it('fails a VM over when its node loses quorum', async () => {
    await runCommand(CTL, [platform.second.root, 'stop'])
    await platform.keelson.agents.get('node-2')!.stop()

    // The test cluster would notice only after an hour.
    const status = { conditions: [{ type: 'Ready', status: 'Unknown' }] }
    await platform.node.ask('PATCH', '/api/v1/nodes/node-2/status', { status })
    await reaches(WEB, /^Unknown NodeOffline: .* has lost quorum/)
    await runsOn('node-1')
    expect(await inGuest('disk root')).toBe('/dev/vda')
    await platform.keelson.agents.get('node-2')!.start()
  })

  it('leaves nothing behind after the VM is deleted', async () => {
    for (const path of [
      WEB,
      ...['root', 'extra', 'restored'].map((name) => `${APPS}/vmdisks/${name}`),
    ]) {
      expect((await platform.ask('DELETE', path)).status).toBe(200)
    }

    const lists = [
      `${APPS}/vmdisks`,
      `${KUBEVIRT}/virtualmachines`,
      `${CORE}/pods`,
      '/api/v1/persistentvolumes',
    ]

    for (const path of lists) await eventually(async () => (await get(path)).items).toEqual([])
    expect(platform.keelson.cluster.virtualMachines.all().size).toBe(0)
  })
})
