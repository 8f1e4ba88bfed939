/**
 * Measures traffic between two nodes, in turns in plain text and through the agent's tunnel and
 * filters. The nodes are network namespaces, so CPU times cover both ends.
 */
import { readFile } from 'node:fs/promises'
import {
  DRBD_PORT,
  type EncryptedNode,
  startEncryptedNodes,
} from '../../networks/encrypted-nodes.ts'
import type { Note } from '../figures.ts'
import { median } from '../measure.ts'
import { measureResync } from './resync.ts'

/** Marks the results among the messages of User Mode Linux. */
export const FIGURE_PREFIX = 'figure: '
/** The line with which it asks for its CPU time. */
export const CPU_QUESTION = 'cpu?'
export const TICKS_PER_SECOND = 100

const SECONDS = Math.ceil(Number(process.env.BENCH_MS ?? 3_000) / 1_000)
const ROUNDS = 3
/** It keeps its buffers in temporary files. */
const IPERF = 'TMPDIR=/run iperf3'

type Pair = readonly [EncryptedNode, EncryptedNode]

/** Only a kernel of the benchmark's own may run `withDrbd`, which creates block devices. */
export async function measureTransit(
  note: Note,
  { readCpuSeconds = busySeconds, withDrbd = false } = {},
): Promise<void> {
  await using stack = new AsyncDisposableStack()
  const nodes = (await startEncryptedNodes(stack, 2, { prefersKernel: true })).nodes as Pair
  const name = `transit, ${nodes[0].tunnelPid === undefined ? 'kernel' : 'wireguard-go'}`

  /** The results of `measure` in plain text and encrypted. */
  async function both<T>(measure: () => Promise<T>): Promise<{ peer: T; value: T }> {
    for (const node of nodes) await node.apply({ encrypts: false })
    const peer = await measure()
    for (const node of nodes) await node.apply({ encrypts: true, dropsPlainText: true })
    return { peer, value: await measure() }
  }

  const rounds: Awaited<ReturnType<typeof both<Stream>>>[] = []
  for (let round = 0; round < ROUNDS; round++) {
    rounds.push(await both(() => measureStream(nodes, readCpuSeconds)))
  }

  const medians = (key: keyof Stream) => ({
    value: median(rounds.map(({ value }) => value[key])),
    peer: median(rounds.map(({ peer }) => peer[key])),
  })

  note({ name: `${name}: CPU per GiB`, ...medians('cpuSecondsPerGib'), unit: 's', better: 'lower' })
  note({ name: `${name}: TCP`, ...medians('mibPerSecond'), unit: 'MiB/s', better: 'higher' })
  note({ name: `${name}: round trip`, ...medians('roundTripUs'), unit: 'µs', better: 'lower' })

  if (!withDrbd) return

  const rate = { unit: 'MiB/s', better: 'higher' } as const
  note({ name: `${name}: resync`, ...(await both(() => measureResync(nodes, 25_000))), ...rate })

  await nodes[0].sh(`tc qdisc add dev eth0 root handle 1: htb default 1
    tc class add dev eth0 parent 1: classid 1:1 htb rate 1gbit burst 2m cburst 2m`)

  const limited = await both(() => measureResync(nodes, 1_000))
  note({ name: `${name}: resync at 1 Gbit/s`, ...limited, ...rate })
}

interface Stream {
  readonly mibPerSecond: number
  readonly cpuSecondsPerGib: number
  /** Of 4 KiB, on the idle link. */
  readonly roundTripUs: number
}

async function measureStream(
  [from, to]: Pair,
  readCpuSeconds: () => Promise<number>,
): Promise<Stream> {
  const server = to.sh(`${IPERF} --server --one-off --port ${DRBD_PORT}`)
  await to.sh(`until ss -Hltn sport ${DRBD_PORT} | grep -q .; do sleep 0.1; done`)

  const before = await readCpuSeconds()
  const client = `${IPERF} --json --client ${to.address} --port ${DRBD_PORT} --time ${SECONDS}`
  const { end, error } = JSON.parse(await from.sh(client))
  if (error) throw new Error(`iperf3: ${error}`)

  const { bytes, seconds } = end.sum_received
  const cpuSeconds = (await readCpuSeconds()) - before
  await server

  // ICMP between nodes takes the tunnel too.
  const pings = await from.sh(`busybox ping -q -A -c 1000 -s 4096 ${to.address}`)
  const [, averageMs] = /= [\d.]+\/([\d.]+)\//.exec(pings)!

  return {
    mibPerSecond: bytes / 2 ** 20 / seconds,
    cpuSecondsPerGib: cpuSeconds / (bytes / 2 ** 30),
    roundTripUs: Number(averageMs) * 1_000,
  }
}

/** Of the whole machine, because WireGuard works in kernel threads and interrupts. */
async function busySeconds(): Promise<number> {
  const [, ...ticks] = (await readFile('/proc/stat', 'utf8')).split(/\s+/, 8).map(Number)
  const [user, nice, system, , , irq, softIrq] = ticks
  return (user! + nice! + system! + irq! + softIrq!) / TICKS_PER_SECOND
}
