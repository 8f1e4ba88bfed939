/**
 * The CSI driver before csi-sanity, the test that the makers of CSI have for drivers: the real
 * coordinator, agent and Kubernetes layer, on volumes that are loop devices.
 */
import { once } from 'node:events'
import { mkdir, readdir, readFile, statfs, writeFile } from 'node:fs/promises'
import { createServer, connect as open, type Server, type Socket } from 'node:net'
import { join } from 'node:path'
import { credentials } from '@grpc/grpc-js'
import * as csi from '@keelson/shared/csi-api'
import type { UnaryMethod } from '@keelson/shared/grpc'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type EndToEnd, poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { access, type Program, start, temporaryDirectory, until } from '../programs/index.ts'
import { kubernetesProgram } from './programs.ts'

const MIB = 2 ** 20
/** What the driver does not offer, in the words of csi-sanity. */
const NOT_OFFERED = [
  /modify volume not supported/i,
  /ControllerModifyVolume not supported/,
  /GetSnapshot not supported/,
  /GroupController/i,
  /readonly field not supported/,
  /testnodevolumeattachlimit not enabled/,
]

let csiSanity: string
const doors: Server[] = []
let cluster: EndToEnd
let layer: Program
let directory: Awaited<ReturnType<typeof temporaryDirectory>>
const path = (name: string) => join(directory.path, name)

beforeAll(async () => {
  csiSanity = await kubernetesProgram('csi-sanity')
  directory = await temporaryDirectory()
  cluster = await startEndToEnd(undefined, ['--csi-socket', path('node.sock')])

  const pool = await poolDirectory(cluster, 'pool')
  const place = ['--node', cluster.node, '--kind', 'FILE_THIN', '--path', pool]
  expect(await cluster.keelson('pool', 'create', 'local', ...place)).toMatchObject({ code: 0 })

  const { authority, server, token } = await access(join(cluster.directory, 'config.yaml'))
  await writeFile(path('ca.pem'), authority)
  await writeFile(path('token'), `${token}\n`, { mode: 0o600 })
  layer = start('deploy/bin/keelson-kubernetes', [
    'run',
    '--server',
    server,
    '--ca',
    path('ca.pem'),
    '--token-file',
    path('token'),
    '--csi-socket',
    path('controller.sock'),
  ])

  const sockets = async () =>
    (await cluster.run('/bin/ls', [path('node.sock'), path('controller.sock')])).code === 0

  await until('both sockets', async () => (await sockets()) || undefined)
  for (const name of ['node', 'controller']) await slowDoor(`${name}.sock`, `slow-${name}.sock`)
})

/**
 * csi-sanity begins to wait for a connection after it has begun to connect. One that is there by
 * then it does not see, and gives up after a minute; so connections take their time here.
 */
async function slowDoor(socket: string, slow: string): Promise<void> {
  const pass = (client: Socket) => {
    const server = open(path(socket))
    for (const end of [client, server]) end.on('error', () => end.destroy())
    client.pipe(server).pipe(client)
  }

  const door = createServer((client) => void setTimeout(pass, 1_000, client))
  doors.push(door.listen(path(slow)))
  await once(door, 'listening')
}

afterAll(async () => {
  for (const door of doors) door.close()

  // A test that failed may have left some.
  for (const place of (await mountsHere()).reverse()) await cluster.run('/bin/umount', [place])
  await layer?.stop()
  await cluster?.[Symbol.asyncDispose]()
  await directory?.[Symbol.asyncDispose]()
})

it.each(['mount', 'block'])(
  'passes csi-sanity with volumes to %s, and leaves nothing',
  async (use) => {
    const ran = await cluster.run(csiSanity, [
      '--csi.endpoint',
      `unix://${path('slow-node.sock')}`,
      '--csi.controllerendpoint',
      `unix://${path('slow-controller.sock')}`,
      '--csi.mountdir',
      path(`${use}-pods`),
      '--csi.stagingdir',
      path(`${use}-staging`),
      '--csi.testvolumeaccesstype',
      use,
      '--csi.testvolumesize',
      String(32 * MIB),
      '--csi.testvolumeexpandsize',
      String(48 * MIB),
      '--ginkgo.json-report',
      path(`${use}.json`),
      '--ginkgo.no-color',
    ])

    const specs = await readSpecs(path(`${use}.json`))
    const failed = specs.filter(({ state }) => !['passed', 'skipped', 'pending'].includes(state))
    expect(failed, ran.stdout.slice(-5_000)).toEqual([])

    const lacking = specs.filter(
      ({ state, why }) => state === 'skipped' && !NOT_OFFERED.some((reason) => reason.test(why)),
    )

    expect(lacking).toEqual([])
    expect(specs.filter(({ state }) => state === 'passed').length).toBeGreaterThan(70)
    expect(ran.code).toBe(0)

    for (const kind of ['volume', 'snapshot']) {
      expect((await cluster.keelson(kind, 'list', '-o', 'name')).stdout).toBe('')
    }

    expect(await mountsHere()).toEqual([])
    expect((await cluster.keelson('cluster', 'verify')).code).toBe(0)
  },
)

/** Calls a half of the driver as Kubernetes does; what a request leaves out is empty. */
function callerOf(socket: string) {
  const client = new csi.NodeClient(`unix:${path(socket)}`, credentials.createInsecure())

  // biome-ignore lint/suspicious/noExplicitAny: the tests read what they need of any answer.
  const call = (name: keyof typeof METHODS, request: object): Promise<any> => {
    const method = METHODS[name] as UnaryMethod<object, object>
    const type = `${name[0]!.toUpperCase()}${name.slice(1)}Request` as 'NodeStageVolumeRequest'
    const whole = MESSAGES[type].fromPartial(request)
    const { path, requestSerialize, responseDeserialize } = method
    return new Promise((resolve, reject) =>
      client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        whole,
        (error, answer) => (error ? reject(error) : resolve(answer)),
      ),
    )
  }

  return { call, close: () => client.close() }
}

const MESSAGES = { ...csi }
const METHODS = { ...csi.ControllerService, ...csi.NodeService }

/** File system, and how large a copy of 320 MiB is: not every container may grow ext4. */
const COPIES = [
  ['ext4', 320],
  ['xfs', 480],
] as const

it.each(COPIES)(
  'keeps pod data on %s when the agent is killed and the volume is copied',
  async (fsType, copyMib) => {
    const volumeCapability = {
      accessMode: { mode: 1 },
      accessType: { $case: 'mount', value: { fsType, mountFlags: ['noatime'] } },
    }

    const controller = callerOf('controller.sock')
    const host = callerOf('node.sock')
    const pods: (readonly [volume: string, pod: string])[] = []
    const made: string[] = []

    async function create(name: string, mib: number, volumeContentSource?: object) {
      const capacityRange = { requiredBytes: BigInt(mib * MIB), limitBytes: 0n }
      const request = {
        name,
        capacityRange,
        volumeContentSource,
        volumeCapabilities: [volumeCapability],
      }

      const { volume } = await controller.call('createVolume', request)
      made.push(volume.volumeId)

      const use = { volumeId: volume.volumeId, nodeId: cluster.node, volumeCapability }
      await controller.call('controllerPublishVolume', use)
      return volume.volumeId as string
    }

    const staging = async (volumeId: string) => {
      const stagingTargetPath = path(`staging-${volumeId}`)
      await mkdir(stagingTargetPath, { recursive: true })
      return { stagingTargetPath, volumeCapability, volumeId }
    }

    async function showTo(pod: string, volumeId: string) {
      await host.call('nodePublishVolume', { ...(await staging(volumeId)), targetPath: path(pod) })
      pods.push([volumeId, pod])
    }

    const data = await create('data', 320)

    // After a power cut nothing is mounted yet: a pod would write to the host's own disk.
    await expect(showTo('early', data)).rejects.toThrow('volume "data" is not staged at')
    expect(await readdir(directory.path)).not.toContain('early')
    await host.call('nodeStageVolume', await staging(data))
    await showTo('first', data)
    await writeFile(path('first/kept'), fsType, { flush: true })

    await cluster.agent.stop('SIGKILL')
    cluster.agent = cluster.startAgent()
    await until('the agent', () =>
      showTo('second', data).then(
        () => true,
        () => undefined,
      ),
    )
    expect(await readFile(path('second/kept'), 'utf8')).toBe(fsType)

    const taken = await controller.call('createSnapshot', { name: 'monday', sourceVolumeId: data })
    const { snapshotId } = taken.snapshot
    const copy = await create('copy', copyMib, {
      type: { $case: 'snapshot', value: { snapshotId } },
    })

    await host.call('nodeStageVolume', await staging(copy))
    await showTo('third', copy)
    expect(await readFile(path('third/kept'), 'utf8')).toBe(fsType)

    const { blocks, bsize } = await statfs(path('third'))
    expect(blocks * bsize).toBeGreaterThan(copyMib * 0.85 * MIB)

    for (const [volumeId, pod] of pods) {
      await host.call('nodeUnpublishVolume', { volumeId, targetPath: path(pod) })
    }

    await controller.call('deleteSnapshot', { snapshotId })

    for (const volumeId of made) {
      await host.call('nodeUnstageVolume', await staging(volumeId))
      await controller.call('controllerUnpublishVolume', { volumeId, nodeId: cluster.node })
      await controller.call('deleteVolume', { volumeId })
    }

    expect((await cluster.keelson('volume', 'list', '-o', 'name')).stdout).toBe('')
    controller.close()
    host.close()
  },
)

it('answers a repeated snapshot, restore or clone, but not for another source', async () => {
  const { call, close } = callerOf('controller.sock')
  const volumeCapabilities = [
    { accessMode: { mode: 1 }, accessType: { $case: 'block', value: {} } },
  ]

  const capacityRange = { requiredBytes: BigInt(4 * MIB), limitBytes: 0n }

  const create = (name: string, type?: object) =>
    call('createVolume', { name, capacityRange, volumeCapabilities, volumeContentSource: { type } })

  const snapshot = (name: string, sourceVolumeId: string) =>
    call('createSnapshot', { name, sourceVolumeId })

  const copies = [
    (source: string) => snapshot('again', source),
    (volumeId: string) => create('cloned', { $case: 'volume', value: { volumeId } }),
    (snapshotId: string) => create('restored', { $case: 'snapshot', value: { snapshotId } }),
  ]

  for (const name of ['one', 'two']) {
    await create(name)
    await snapshot(name, name)
  }

  for (const copy of copies) {
    const first = await copy('one')
    expect(await copy('one')).toEqual(first)
    await expect(copy('two')).rejects.toThrow('ALREADY_EXISTS')
  }

  for (const snapshotId of ['again', 'one', 'two']) await call('deleteSnapshot', { snapshotId })

  for (const volumeId of ['cloned', 'restored', 'one', 'two']) {
    await call('deleteVolume', { volumeId })
  }

  close()
})

it('does not delete a volume with deletion protection', async () => {
  const controller = callerOf('controller.sock')
  await cluster.keelson('volume', 'create', 'kept', '--size', '4MiB')
  await cluster.keelson('volume', 'protection', 'enable', 'kept')
  await expect(controller.call('deleteVolume', { volumeId: 'kept' })).rejects.toThrow(
    /FAILED_PRECONDITION.*has deletion protection/,
  )
  await cluster.keelson('volume', 'protection', 'disable', 'kept')
  await controller.call('deleteVolume', { volumeId: 'kept' })
  controller.close()
})

async function mountsHere(): Promise<string[]> {
  const table = await readFile('/proc/self/mountinfo', 'utf8')
  const places = table.split('\n').map((line) => line.split(' ')[4] ?? '')
  return places.filter((place) => place.startsWith(`${directory?.path}/`))
}

interface Spec {
  readonly name: string
  readonly state: string
  readonly why: string
}

async function readSpecs(file: string): Promise<readonly Spec[]> {
  const [suite] = JSON.parse(await readFile(file, 'utf8'))
  // biome-ignore lint/suspicious/noExplicitAny: ginkgo's own report.
  return suite.SpecReports.filter((spec: any) => spec.LeafNodeType === 'It').map((spec: any) => ({
    name: [...spec.ContainerHierarchyTexts, spec.LeafNodeText].join(' '),
    state: spec.State,
    why: spec.Failure?.Message ?? '',
  }))
}
