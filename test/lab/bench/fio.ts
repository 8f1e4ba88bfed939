/** Write throughput of a Keelson volume, compared with DRBD configured by hand. */
import type { Note } from '../../bench/figures.ts'
import { median, RUN_MS } from '../../bench/measure.ts'
import type { LabHost } from '../index.ts'

/** Less than either device: the one made by hand loses some space to DRBD's metadata. */
const COMMON = '--name=bench --size=60M --direct=1 --ioengine=libaio --output-format=json'
const WORKLOADS = [
  { name: '4 KiB random writes', unit: 'IOPS', flags: '--rw=randwrite --bs=4k --iodepth=16' },
  { name: '1 MiB sequential writes', unit: 'MiB/s', flags: '--rw=write --bs=1M --iodepth=4' },
] as const

/** Runs each workload on both devices in turns, and notes the medians. */
export async function compareWrites(
  host: LabHost,
  devices: { readonly keelson: string; readonly byHand: string },
  rounds: number,
  note: Note,
): Promise<void> {
  const iops = async (device: string, flags: string): Promise<number> =>
    JSON.parse(await host.ok(`fio ${COMMON} --filename=${device} ${flags}`)).jobs[0].write.iops

  const sides = ['keelson', 'byHand'] as const

  // Allocates the thin blocks, so that no round pays for it.
  for (const side of sides) await iops(devices[side], WORKLOADS[1].flags)

  for (const { flags, name, unit } of WORKLOADS) {
    const found = { keelson: [] as number[], byHand: [] as number[] }
    for (let round = 0; round < rounds; round++) {
      for (const side of round % 2 === 0 ? sides : sides.toReversed()) {
        found[side].push(await iops(devices[side], `${flags} --time_based --runtime=${RUN_MS}ms`))
      }
    }

    const [value, peer] = [median(found.keelson), median(found.byHand)]
    note({ name: `fio, ${name}`, value, peer, unit, better: 'higher', goal: 0.97 })
  }
}
