/**
 * Benchmarks Keelson's overhead over the bare storage commands, on the same lab nodes in the same
 * run. On emulated nodes, only ratios are meaningful.
 */
import type { Note } from '../../bench/figures.ts'
import { median, timed } from '../../bench/measure.ts'
import { access, connect, type PlainClient } from '../../programs/index.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, startLab } from '../index.ts'
import { bootByHand, bootWithAgent } from './after-boot.ts'
import { createByHand, minorOf, prepareByHand, promoteByHand, removeByHand } from './by-hand.ts'
import { measureFailovers } from './failover.ts'
import { compareWrites } from './fio.ts'
import { measurePauses, measurePausesByHand } from './pause.ts'
import { attachVolume, createVolumes, deleteVolumes } from './volumes.ts'

const isFull = process.env.BENCH_FULL === '1'
const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 3)
const AT_ONCE = isFull ? 50 : 20
const AFTER_BOOT = isFull ? 100 : 20
const SNAPSHOTS = 10
/** Number of the volume made by hand whose writes are paused. */
const BY_HAND = 900
const FIO_BY_HAND = 901
const HAS_QUORUM = Boolean(process.env.LAB_DRBD9_KO)
const SOONER = { unit: 'ms', better: 'lower' } as const

interface Bench {
  readonly lab: Lab
  readonly cluster: LabCluster
  readonly client: PlainClient
  readonly note: Note
}

type Row = (bench: Bench) => Promise<void>

/** The groups of rows that BENCH_ROWS selects. fio is first, while the nodes have no other work. */
const ROWS: Readonly<Record<string, Row>> = {
  fio: benchFio,
  single: benchSingle,
  many: benchMany,
  boot: benchBoot,
  snapshot: benchPauses,
  failover: benchFailover,
}

/** Measures replicated volumes. */
export async function benchStorage(note: Note): Promise<void> {
  const all = Object.keys(ROWS)
  const names = process.env.BENCH_ROWS?.split(',') ?? all
  const unknown = names.find((name) => !all.includes(name))
  if (unknown !== undefined) {
    throw new Error(`BENCH_ROWS has no "${unknown}"; choose from ${all.join(', ')}`)
  }

  const rows = all.filter((name) => names.includes(name)).map((name) => ROWS[name]!)
  const paired = rows.filter((row) => row !== benchFailover)
  if (paired.length > 0) await inLab(2, paired, note)

  // On DRBD 9, the failover is measured with three replicas.
  if (rows.includes(benchFailover)) await inLab(HAS_QUORUM ? 3 : 2, [benchFailover], note)
}

async function inLab(hosts: number, rows: readonly Row[], note: Note): Promise<void> {
  await using lab = await startLab({ name: 'bench-storage', image: 'tools', hosts })
  await using cluster = await startLabCluster(lab)
  const { server, authority, token } = await access(cluster.config)
  const client = connect(server, authority, token)
  for (const { name, disk } of lab.hosts) {
    await cluster.ask(
      'pool',
      'create',
      'fast',
      '--node',
      name,
      '--kind',
      'LVM_THIN',
      '--disks',
      disk('d1'),
      '--timeout',
      '5m',
    )
  }

  await prepareByHand(lab)
  for (const measure of rows) await measure({ client, cluster, lab, note })
  client.close()
}

async function benchFio({ client, cluster, lab, note }: Bench): Promise<void> {
  const host = lab.hosts[0]!
  await createVolumes(client, ['fio'])
  await attachVolume(client, 'fio', host.name)
  await host.waitFor('drbdadm role fio | grep -q ^Primary')
  await createByHand(lab, [FIO_BY_HAND])
  await promoteByHand(host, FIO_BY_HAND)

  const byHand = `/dev/drbd${minorOf(FIO_BY_HAND)}`
  await compareWrites(host, { keelson: '/run/keelson/volumes/fio', byHand }, ROUNDS, note)
  await removeByHand(lab, [FIO_BY_HAND])
  await cluster.untilNode(host.name, 'ONLINE')
  await cluster.ask('volume', 'detach', 'fio', '--timeout', '5m')
  await deleteVolumes(client, ['fio'])
}

async function benchFailover({ client, cluster, note }: Bench): Promise<void> {
  const value = median(await measureFailovers(cluster, client, HAS_QUORUM, ROUNDS))
  const name = `power cut to a writable volume elsewhere, by ${HAS_QUORUM ? 'quorum' : 'confirm-off'}`
  note({ name, value, goal: 30_000, ...SOONER })
}

/** One volume after another, in turns with the same by hand. */
async function benchSingle({ client, lab, note }: Bench): Promise<void> {
  const ours: number[] = []
  const byHand: number[] = []

  // The first round warms what is compiled and cached, on both sides.
  for (let round = 0; round <= ROUNDS; round++) {
    byHand.push(await timed(() => createByHand(lab, [round])))
    ours.push(await timed(() => createVolumes(client, [`single-${round}`])))
    await removeByHand(lab, [round])
    await deleteVolumes(client, [`single-${round}`])
  }

  const [value, peer] = [median(ours.slice(1)), median(byHand.slice(1))]
  note({ name: 'one volume until both replicas are equal', value, peer, goal: 1.5, ...SOONER })
}

async function benchMany({ client, lab, note }: Bench): Promise<void> {
  const numbers = Array.from({ length: AT_ONCE }, (_, index) => 100 + index)
  const peer = await timed(() => createByHand(lab, numbers))
  await removeByHand(lab, numbers)
  const value = await timed(() => createVolumes(client, numbers.map(nameOf)))
  note({ name: `${AT_ONCE} replicated volumes at once`, value, peer, goal: 1.5, ...SOONER })
}

async function benchBoot({ client, cluster, lab, note }: Bench): Promise<void> {
  // Some may be left from the rows before: creating them again changes nothing.
  await createVolumes(
    client,
    Array.from({ length: AFTER_BOOT }, (_, index) => nameOf(100 + index)),
  )

  const host = lab.hosts[0]!
  const peer = await bootByHand(host, AFTER_BOOT)

  // An agent runs the same tools, and not before Node has started.
  const leastMs = peer + (await timed(() => host.ok('/opt/keelson/node --eval 0')))
  note({ name: 'bound of a boot: bare Node, then the tools', value: leastMs, peer, ...SOONER })
  await cluster.untilNode(host.name, 'OFFLINE')

  const startMs = await timed(async () => {
    await cluster.startAgent(host.name)
    await cluster.untilNode(host.name, 'ONLINE')
  })

  note({ name: 'start of an agent after a boot, with all up already', value: startMs, ...SOONER })

  const value = await bootWithAgent(cluster, host, AFTER_BOOT)
  note({
    name: `${AFTER_BOOT} replicated volumes up after a boot`,
    value,
    peer,
    goal: 1.5,
    ...SOONER,
  })
}

async function benchPauses({ client, cluster, lab, note }: Bench): Promise<void> {
  const host = lab.hosts[0]!
  await cluster.untilNode(host.name, 'ONLINE')
  await createVolumes(client, [nameOf(100)])
  await createByHand(lab, [BY_HAND])

  const byHand = median(await measurePausesByHand(lab, host, BY_HAND, SNAPSHOTS))
  note({ name: 'pause of writes by a snapshot by hand', value: byHand, ...SOONER })

  const all = await measurePauses(client, host, nameOf(100), SNAPSHOTS)
  const pauses = all.filter((pause) => pause !== undefined)
  const name = `of ${SNAPSHOTS} snapshots given up, as writes would have waited too long`
  note({ name, value: all.length - pauses.length, unit: '', better: 'lower' })
  if (pauses.length === 0) return

  const value = median(pauses) - byHand
  note({ name: 'pause of writes by a snapshot, beyond by hand', value, goal: 500, ...SOONER })
}

function nameOf(number: number): string {
  return `many-${number}`
}
