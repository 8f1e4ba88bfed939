/** Measures the live move of a nearly empty disk against a small full one, on thin LVM. */
import type { Note } from '../../bench/figures.ts'
import { median, timed } from '../../bench/measure.ts'
import { startLab } from '../index.ts'
import { startVmCluster, VM_NODES } from '../scenarios/counter.ts'
import {
  createDisk,
  createPool,
  patientAsker,
  startVm,
  usedMibOf,
} from '../scenarios/thin-disks.ts'

const ROUNDS = Number(process.env.BENCH_ROUNDS ?? 3)

/** Both disks belong to one idle VM, and move between two pools of its node. */
export async function benchThinMove(note: Note): Promise<void> {
  await using lab = await startLab({ ...VM_NODES, hosts: 1, name: 'thin-move' })
  await using cluster = await startVmCluster(lab, ['node.offline-after=5m'])
  const ask = patientAsker(cluster)
  const n1 = lab.host('n1')

  await createPool(cluster, n1, 'd1')
  await createPool(cluster, n1, 'd2')
  await createDisk(cluster, 'sparse', 2048, 50)
  await createDisk(cluster, 'full', 64, 64)
  await startVm(cluster, ['sparse', 'full'])

  const name = 'machines: move 2 GiB with 50 MiB of data'
  const sparse: number[] = []
  const full: number[] = []
  for (let round = 0; round < ROUNDS; round++) {
    const pool = round % 2 === 0 ? 'd2' : 'd1'
    sparse.push(await timed(() => ask(`volume migrate sparse --pool ${pool}`)))

    if (round === 0) {
      const value = await usedMibOf(n1, pool)
      note({ name: `${name}, allocated`, value, unit: 'MiB', better: 'lower', goal: 150 })
    }

    full.push(await timed(() => ask(`volume migrate full --pool ${pool}`)))
  }

  note({ name, value: median(sparse), unit: 'ms', peer: median(full), better: 'lower', goal: 2 })
}
