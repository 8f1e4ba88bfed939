/** Measures `volume migrate` under a running VM against `virsh blockcopy`, between file pools. */
import { randomBytes } from 'node:crypto'
import { open } from 'node:fs/promises'
import { join } from 'node:path'
import { poolDirectory } from '../e2e/cluster.ts'
import { startGuestCluster } from '../machines/host.ts'
import { askerOf, untilPhase } from '../machines/life.ts'
import { installTools } from '../suites/packages.ts'
import type { Note } from './figures.ts'
import { median, timed } from './measure.ts'

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 3)
const GIB = Number(process.env.BENCH_GIB ?? 2)
const COPY_FLAGS = ['--blockdev', '--format=raw', '--reuse-external', '--transient-job']

/** Only Keelson's time includes creating the new volume and deleting the old one. */
export async function benchDiskMove(note: Note): Promise<void> {
  installTools(['test/machines'])
  await using cluster = await startGuestCluster()
  const { deviceDirectory, libvirt, node } = cluster
  const ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '30m'))
  await ask(
    `pool create other --node ${node} --kind FILE_THIN --path ${await poolDirectory(cluster, 'other')}`,
  )
  await ask(`volume create data --size ${GIB}GiB --pool main`)
  await fill(join(deviceDirectory, 'data'))

  const { virtualMachine } = await ask('vm create web --cpu 1 --memory 16MiB --volume data')
  await untilPhase(ask, 'web', 'RUNNING')

  const target = join(deviceDirectory, 'plain')
  const copy = [
    '-c',
    libvirt.uri,
    'blockcopy',
    virtualMachine.meta.uid,
    'vda',
    target,
    ...COPY_FLAGS,
  ]

  const own: number[] = []
  const byHand: number[] = []

  async function copyByHand(): Promise<void> {
    const { code, stderr } = await cluster.run('/usr/bin/virsh', [...copy, '--wait', '--finish'])
    if (code !== 0) throw new Error(stderr)
  }

  for (let round = 0; round < ROUNDS; round++) {
    const pool = round % 2 === 0 ? 'other' : 'main'
    await ask(`volume create plain --size ${GIB}GiB --pool ${pool}`)
    byHand.push(await timed(copyByHand))
    await ask('volume delete plain')
    own.push(await timed(() => ask(`volume migrate data --pool ${pool}`)))
  }

  const name = `machines: move a disk of ${GIB} GiB`
  note({ name, value: median(own), unit: 'ms', peer: median(byHand), better: 'lower', goal: 1.1 })
}

async function fill(device: string): Promise<void> {
  await using file = await open(device, 'r+')
  // The ones keep the BIOS from finding a boot sector.
  const chunk = randomBytes(2 ** 24).fill(1, 0, 512)
  for (let offset = 0; offset < GIB * 2 ** 30; offset += chunk.length) await file.write(chunk)
  await file.sync()
}
