/**
 * `make chaos`: clients create, grow, delete and read volumes while coordinators and etcd members
 * are killed, paused and partitioned, clocks jump and disks fill. Every later read must show each
 * acknowledged change once, and nothing that was never requested.
 *
 * `--seed` repeats the choices, but not the timing. With an even seed, standbys accept nodes.
 */
import { existsSync } from 'node:fs'
import { setTimeout as delay } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import {
  ClusterServiceService,
  CreateVolumeRequest,
  VolumeServiceService,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { callUnary, type UnaryMethod } from '@keelson/shared/grpc'
import { seededRng } from '@keelson/shared/runtime'
import { temporaryDirectory, until } from '../programs/index.ts'
import { ETCD, startChaosCluster, type Victim } from './cluster.ts'
import { createHistory } from './history.ts'

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '2' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 2 ** 31)) },
  },
})

const seed = Number(values.seed)
const WORKERS = 4
/** What may happen to everybody, and to those whose way to etcd can be cut, also one way only. */
const STOPS = ['kill', 'pause'] as const
const CUTS = ['cut', 'deafen', 'mute'] as const
type Fault = (typeof STOPS | typeof CUTS)[number] | 'set the clock of' | 'fill the disk of'
/** How far a clock is set ahead, or behind. */
const CLOCK_JUMPS_MS = [-3_600_000, -3_000, 3_000, 3_600_000]
const MIB = 1024n * 1024n
/** Errors that leave it unknown whether the change was applied. */
const UNKNOWN = new Set(['UNAVAILABLE', 'DEADLINE_EXCEEDED', 'CANCELLED', 'UNKNOWN'])

if (!existsSync(ETCD)) {
  process.stderr.write('error: etcd is missing (Debian: apt-get install etcd-server)\n')
  process.exit(1)
}

process.stdout.write(`chaos: ${values.minutes} minutes, seed ${seed}\n`)
await using directory = await temporaryDirectory()
await using cluster = await startChaosCluster(directory.path, {
  breakable: true,
  spread: seed % 2 === 0,
})

if (!cluster.coordinators[0]?.setClock) {
  process.stdout.write('  no clock is set: that needs libfaketime (Debian: faketime)\n')
}

if (!cluster.members[0]?.fillDisk) process.stdout.write('  no disk is filled: that needs root\n')

const history = createHistory()
let [operations, faults, slowestMs] = [0, 0, 0]
/** When the last fault hit whoever led; undefined once a change was acknowledged after it. */
let headlessSince: number | undefined

const endAt = Date.now() + Number(values.minutes) * 60_000
const work = Array.from({ length: WORKERS }, (_, index) =>
  // Nothing that is asked here may be refused. A client that was refused asks no more.
  workUntil(endAt, index).catch(accuse),
)

await makeFaults(endAt)
await Promise.all(work)
await checkAll().catch(accuse)
for (const violation of history.violations) process.stdout.write(`  VIOLATION ${violation}\n`)
process.stdout.write(
  `chaos: seed ${seed}, ${operations} operations, ${faults} faults, slowest failover ` +
    `${(slowestMs / 1_000).toFixed(1)} s, ${history.violations.length} violations\n`,
)
process.exitCode = history.violations.length === 0 ? 0 : 1

function accuse(error: Error): void {
  history.accuse(error.message)
}

/** One client: a change or a read, again and again. */
async function workUntil(end: number, worker: number): Promise<void> {
  const rng = seededRng(seed + worker + 1)
  const own: string[] = []
  for (let number = 0; Date.now() < end; number++) {
    const dice = rng.next()
    const all = history.names()
    const mine = own[Math.floor(rng.next() * own.length)]
    const any = all[Math.floor(rng.next() * all.length)]
    if (dice < 0.5 && any !== undefined) {
      await read(any)
    } else if (dice < 0.6 && mine !== undefined) {
      await grow(mine)
    } else if (dice < 0.75 && mine !== undefined) {
      own.splice(own.indexOf(mine), 1)
      await remove(mine)
    } else {
      own.push(`w${worker}-${number}`)
      await create(own.at(-1)!)
    }

    operations++
  }
}

async function create(name: string): Promise<void> {
  history.asks(name, MIB)
  const spec = { sizeBytes: MIB, pool: 'p', replicas: 2 }
  const request = CreateVolumeRequest.fromPartial({ name, spec })

  // Made by an earlier try whose answer was lost.
  await insist(VolumeServiceService.createVolume, request, 'ALREADY_EXISTS')
  history.acknowledges(name, MIB)
}

async function grow(name: string): Promise<void> {
  const { volume } = (await insist(VolumeServiceService.getVolume, { name }))!
  const sizeBytes = volume!.spec!.sizeBytes + MIB
  history.asks(name, sizeBytes)
  await insist(VolumeServiceService.resizeVolume, { name, sizeBytes, dryRun: false })
  history.acknowledges(name, sizeBytes)
}

async function remove(name: string): Promise<void> {
  history.asksToRemove(name)
  await insist(VolumeServiceService.deleteVolume, { name, dryRun: false }, 'NOT_FOUND')
  history.acknowledgesRemoval(name)
}

async function read(name: string): Promise<void> {
  const expectation = history.expect(name)
  const answer = await insist(VolumeServiceService.getVolume, { name }, 'NOT_FOUND')
  const { meta, spec } = answer?.volume ?? {}
  if (!meta || !spec) return expectation.check(undefined)

  const leaving = meta.deletionRequestedAt !== undefined
  expectation.check({ sizeBytes: spec.sizeBytes, version: meta.resourceVersion, leaving })
}

/** Calls until there is an answer that tells what happened. */
async function insist<Req, Res>(
  method: UnaryMethod<Req, Res>,
  request: Req,
  fine?: string,
): Promise<Res | undefined> {
  for (;;) {
    try {
      const answer = await callUnary(cluster.channel, method, request, { timeoutMs: 3_000 })
      noteAnswer(method)
      return answer
    } catch (error) {
      const { code, message } = KeelsonError.from(error)
      if (code === fine) return undefined
      if (!UNKNOWN.has(code)) throw new Error(`${method.path} was refused, ${code}: ${message}`)

      await delay(20)
    }
  }
}

/** A change that was acknowledged ends the time without a leader. */
function noteAnswer(method: { readonly path: string }): void {
  if (headlessSince === undefined || !/Create|Resize/.test(method.path)) return

  slowestMs = Math.max(slowestMs, Date.now() - headlessSince)
  headlessSince = undefined
}

/** One fault after another, each mended before the next, so that a majority is always there. */
async function makeFaults(end: number): Promise<void> {
  const rng = seededRng(seed)
  const pick = <T>(list: readonly T[]): T => list[Math.floor(rng.next() * list.length)]!
  while (Date.now() < end - 15_000) {
    await delay(1_000 + rng.next() * 3_000)
    const leader = await cluster.leader()
    const victim =
      rng.next() < 0.6 && leader ? leader : pick([...cluster.coordinators, ...cluster.members])

    const kind = pick<Fault>([
      ...STOPS,
      ...(victim.setCut ? CUTS : []),
      // Twice, since the others have many kin.
      ...(victim.setClock ? Array(2).fill('set the clock of') : []),
      ...(victim.fillDisk ? Array(2).fill('fill the disk of') : []),
    ])

    const jumpMs = pick(CLOCK_JUMPS_MS)
    const lastsMs = 500 + rng.next() * 5_000
    const by = kind === 'set the clock of' ? ` by ${jumpMs / 1_000} s` : ''
    process.stdout.write(`  ${kind} ${victim.name}${by} for ${(lastsMs / 1_000).toFixed(1)} s\n`)
    if (victim === leader) headlessSince ??= Date.now()

    faults++

    const mend = await strike(victim, kind, jumpMs)
    await delay(lastsMs)
    await mend()
  }
}

/** Does it; the returned function mends it. */
async function strike(
  victim: Victim,
  kind: Fault,
  jumpMs: number,
): Promise<() => Promise<void> | void> {
  if (kind === 'kill') return victim.kill()
  if (kind === 'fill the disk of') return victim.fillDisk!()

  if (kind === 'set the clock of') {
    await victim.setClock!(jumpMs)
    return () => victim.setClock!(0)
  }

  if (kind === 'pause') {
    victim.setPaused(true)
    return () => victim.setPaused(false)
  }

  const cut = { cut: 'both', deafen: 'back', mute: 'there' } as const
  victim.setCut?.(cut[kind])
  return () => victim.setCut?.(undefined)
}

/** Every volume once more, and the invariants of the whole. */
async function checkAll(): Promise<void> {
  for (const name of history.names()) await read(name)
  const { violations } = await until('the cluster to verify', () =>
    insist(ClusterServiceService.verifyCluster, {}),
  )

  for (const { message, rule, subject } of violations) {
    history.accuse(`${rule} ${subject}: ${message}`)
  }
}
