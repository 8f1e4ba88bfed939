/**
 * Volumes of pods while `kill -9` hits the coordinator, the Kubernetes layer and the control plane
 * at random: each round makes a claim, writes to its volume, takes a snapshot, restores it into a
 * larger claim, clones and grows it, and deletes everything. Copies have to hold what was written,
 * and at the end neither side may have anything left.
 *
 * The seed (`--seed`) repeats the same choices, though the machine's timing stays its own.
 */
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { seededRng } from '@keelson/shared/runtime'
import { until } from '../programs/index.ts'
import { startDriver } from './driver.ts'
import { type Claim, claimOf, podOf, snapshotOf } from './objects.ts'

const { values } = parseArgs({
  options: { rounds: { type: 'string', default: '200' }, seed: { type: 'string' } },
})

const rounds = Number(values.rounds)
const seed = Number(values.seed ?? Math.floor(Math.random() * 2 ** 31))
/** Rounds that go on at once. */
const AT_ONCE = 20
/** Only what hangs takes so long: the scheduler forgets no pod for more than five minutes. */
const LONG_MS = 600_000
/** Kills for each change that is asked for; with more of them nothing would ever go on. */
const KILLS_PER_CHANGE = 0.06
/** A kill comes this long after the change was asked for, at most. */
const LATER_MS = 2_000
/** The command line ends with it when no coordinator answers. */
const UNREACHABLE = 9

const SNAPSHOTS = '/apis/snapshot.storage.k8s.io/v1'
const PATHS = {
  PersistentVolumeClaim: '/api/v1/namespaces/default/persistentvolumeclaims',
  Pod: '/api/v1/namespaces/default/pods',
  VolumeSnapshot: `${SNAPSHOTS}/namespaces/default/volumesnapshots`,
  PersistentVolume: '/api/v1/persistentvolumes',
  VolumeAttachment: '/apis/storage.k8s.io/v1/volumeattachments',
  VolumeSnapshotContent: `${SNAPSHOTS}/volumesnapshotcontents`,
} as const

type Kind = keyof typeof PATHS
const EVENTS = '/api/v1/namespaces/default/events'
/** A kwok that was started again does nothing for the 40 s that its old lease has left. */
const WITHOUT_KUBELET = '?gracePeriodSeconds=0'

process.stdout.write(`pods under torture: ${rounds} rounds, seed ${seed}\n`)
const startedAt = Date.now()
await using driver = await startDriver()
const { containers, devices, keelson, kubernetes } = driver
const rng = seededRng(seed)
const problems: string[] = []
let kills = 0
let begun = 0
let killing = Promise.resolve()
await Promise.all(
  Array.from({ length: AT_ONCE }, async () => {
    while (begun < rounds && problems.length === 0) {
      await playRound(begun++).catch((error) => problems.push(`${error}`))
    }
  }),
)
await killing

for (const name of ['coordinator', 'agent'] as const) {
  if (!keelson[name].running) problems.push(`the ${name} has ended by itself`)
}

if (problems.length === 0) await checkLeftovers()

for (const problem of problems) process.stdout.write(`  PROBLEM ${problem}\n`)
const verdict = problems.length === 0 ? 'nothing lost, nothing left over' : 'see above'
const seconds = Math.round((Date.now() - startedAt) / 1_000)
process.stdout.write(
  `pods under torture: ${rounds} rounds, ${kills} kills, ${seconds} s, seed ${seed}: ${verdict}\n`,
)
process.exitCode = problems.length === 0 ? 0 : 1

/** Sometimes kills something soon, while the change is under way or another one has begun. */
function mayKill(): void {
  if (rng.next() > KILLS_PER_CHANGE) return

  const victims = [killCoordinator, killLayer, killCoordinator, killLayer, killControlPlane]
  const victim = victims[Math.floor(rng.next() * victims.length)]!
  const laterMs = rng.next() * LATER_MS
  killing = killing.then(async () => {
    await delay(laterMs)
    await victim()
    kills++
  })
}

async function killCoordinator(): Promise<void> {
  await keelson.coordinator.stop('SIGKILL')
  keelson.coordinator = keelson.startCoordinator()
}

/** The sidecars end with it. */
async function killLayer(): Promise<void> {
  await containers.get('keelson')!.kill()
}

/** All of it, as a power cut does: those that lose their API server again and again wait longer. */
async function killControlPlane(): Promise<void> {
  const parts = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kwok'] as const
  for (const restart of await Promise.all(parts.map(kubernetes.kill))) restart()
  await insist('GET', '/readyz')
}

async function playRound(index: number): Promise<void> {
  const name = `r${index}`
  const data: Claim = { name, mib: 16, volumeMode: 'Block' }
  const restored: Claim = {
    name: `${name}-restored`,
    mib: 24,
    volumeMode: 'Block',
    source: { kind: 'VolumeSnapshot', name },
  }

  const cloned: Claim = {
    name: `${name}-cloned`,
    mib: 16,
    volumeMode: 'Block',
    source: { kind: 'PersistentVolumeClaim', name },
  }

  const copies = [restored, cloned]

  for (const object of [claimOf(data), podOf(name, [data])]) await make(object)
  const volume = await volumeOf(name)
  await write(volume, name)
  await make(snapshotOf(name, name))
  await has('VolumeSnapshot', name, ({ status }) => status?.readyToUse === true)
  for (const object of [...copies.map(claimOf), podOf(`${name}-copies`, copies)]) await make(object)

  for (const copy of copies) {
    const found = await read(await volumeOf(copy.name))
    if (found !== name) problems.push(`${copy.name} holds "${found}"`)
  }

  const size = { spec: { resources: { requests: { storage: '32Mi' } } } }
  await insist('PATCH', `${PATHS.PersistentVolumeClaim}/${name}`, size)
  await has('PersistentVolumeClaim', name, ({ status }) => status.capacity?.storage === '32Mi')

  const all: [Kind, string][] = [
    ['VolumeSnapshot', name],
    ...[name, `${name}-copies`].map((pod): [Kind, string] => ['Pod', pod]),
    ...[data, ...copies].map((claim): [Kind, string] => ['PersistentVolumeClaim', claim.name]),
  ]

  // Users keep to no order.
  all.sort(() => rng.next() - 0.5)

  for (const [kind, one] of all) {
    await insist('DELETE', `${PATHS[kind]}/${one}${kind === 'Pod' ? WITHOUT_KUBELET : ''}`)
  }

  process.stdout.write(`  ${name} is over, ${kills} kills so far\n`)
}

/** Asks until there is an answer; what an earlier try did already is fine. */
// biome-ignore lint/suspicious/noExplicitAny: whatever object it is.
async function insist(method: string, path: string, body?: object): Promise<any> {
  if (method !== 'GET') mayKill()
  return until(
    `${method} ${path}`,
    async () => {
      const answer = await kubernetes.ask(method, path, body).catch(() => undefined)
      if (!answer || isPassing(answer)) return delay(100, undefined)

      const isDone = { DELETE: 404, POST: 409 }[method] === answer.status
      if (answer.status < 300 || isDone) return answer.body
      throw new Error(`${method} ${path}: ${JSON.stringify(answer.body)}`)
    },
    LONG_MS,
  )
}

/** An API server that has just started forbids everything until it has read its rules. */
function isPassing({ body, status }: Awaited<ReturnType<typeof kubernetes.ask>>): boolean {
  return status >= 500 || status === 429 || (status === 403 && /not yet ready/.test(body.message))
}

async function make(object: { readonly kind: string }): Promise<void> {
  await insist('POST', PATHS[object.kind as Kind], object)
}

/** Waits until an object is as it should be. */
// biome-ignore lint/suspicious/noExplicitAny: whatever object it is.
async function has(kind: Kind, name: string, isSo: (object: any) => boolean): Promise<any> {
  let last: unknown
  try {
    return await until(
      `${kind} ${name}`,
      async () => {
        const object = await insist('GET', `${PATHS[kind]}/${name}`)
        last = object.status
        return isSo(object) ? object : delay(100, undefined)
      },
      LONG_MS,
    )
  } catch (error) {
    const { items } = await insist('GET', `${EVENTS}?fieldSelector=involvedObject.name%3D${name}`)
    const messages = items.map(({ message }: { message: string }) => message)
    throw new Error(`${error}: ${JSON.stringify(last)}; ${messages.join('; ')}`)
  }
}

/** The volume of a claim, once a pod can use it. */
async function volumeOf(claim: string): Promise<string> {
  const { spec } = await has(
    'PersistentVolumeClaim',
    claim,
    ({ status }) => status.phase === 'Bound',
  )

  const volume = spec.volumeName as string
  await until(
    `${volume} to be attached`,
    async () => {
      const { items } = await insist('GET', PATHS.VolumeAttachment)
      // biome-ignore lint/suspicious/noExplicitAny: what the API server answers.
      const isAttached = ({ spec, status }: any) =>
        spec.source.persistentVolumeName === volume && status?.attached

      return items.some(isAttached) || delay(100, undefined)
    },
    LONG_MS,
  )

  return volume
}

async function write(volume: string, text: string): Promise<void> {
  const device = await open(join(devices, volume), 'r+')
  await device.write(Buffer.alloc(4096, `${text}\n`), 0, 4096, 0)
  await device.sync()
  await device.close()
}

async function read(volume: string): Promise<string | undefined> {
  const device = await open(join(devices, volume), 'r')
  const { buffer } = await device.read(Buffer.alloc(4096), 0, 4096, 0)
  await device.close()
  return buffer.toString().split('\n')[0]
}

/** Waits until both sides have nothing, and tells what stays. */
async function checkLeftovers(): Promise<void> {
  const left = new Map<string, readonly string[]>()

  async function look(): Promise<true | undefined> {
    await touchNode()

    for (const [kind, path] of Object.entries(PATHS)) {
      const items: { metadata: { name: string } }[] = (await insist('GET', path)).items
      const names = items.map(({ metadata }) => metadata.name)
      left.set(kind, names)
    }

    for (const kind of ['volume', 'snapshot']) {
      left.set(kind, (await answerOf(kind, 'list', '-o', 'name')).stdout.match(/\S+/g) ?? [])
    }

    return [...left.values()].every(({ length }) => length === 0) || delay(1_000, undefined)
  }

  await until('nothing to be left', look, LONG_MS).catch(() => undefined)

  for (const [kind, names] of left) {
    if (names.length > 0) problems.push(`${names.length} of ${kind} are left: ${names.join(' ')}`)
  }

  const { code, stdout, stderr } = await answerOf('cluster', 'verify')
  if (code !== 0) problems.push(`cluster verify: ${stdout}${stderr}`)
}

/**
 * A controller of Kubernetes that finds attachments of no pod at its start takes them for mounted
 * until the node changes. A kubelet sees to that within five minutes, kwok after more than ten.
 */
async function touchNode(): Promise<void> {
  const metadata = { annotations: { 'keelson.io/touched-at': new Date().toISOString() } }
  await kubernetes
    .ask('PATCH', `/api/v1/nodes/${keelson.node}`, { metadata })
    .catch(() => undefined)
}

/** What the command line prints once the coordinator is there: its last kill may be moments ago. */
async function answerOf(...command: string[]): ReturnType<typeof keelson.keelson> {
  return until(
    `an answer to ${command.join(' ')}`,
    async () => {
      const ran = await keelson.keelson(...command)
      return ran.code === UNREACHABLE ? delay(100, undefined) : ran
    },
    LONG_MS,
  )
}
