/** The maintenance of a simulated node with replicated VMs, compared with its migrations alone. */

import { MIGRATION_MS } from '../../agent/src/vms/simulated.ts'
import { until } from '../programs/index.ts'
import { startCluster } from './cluster.ts'
import { commandLineOf } from './command-line.ts'
import type { Note } from './figures.ts'
import { timed } from './measure.ts'

const VMS = Number(process.env.BENCH_OBJECTS ?? 70)
/** The default of `node maintenance enable`. */
const AT_ONCE = 2

/** Each VM has two disks with three replicas. */
export async function benchMaintenance(note: Note): Promise<void> {
  await using cluster = await startCluster(3)
  const run = commandLineOf(cluster)
  const [node, ...others] = await run('node list -o name')

  const cordon = async (verb: string): Promise<void> => {
    for (const other of others) await run(`node ${verb} ${other}`)
  }

  // Replicas go to no cordoned node, so the volumes come first.
  const names = Array.from({ length: VMS }, (_, index) => `vm-${index}`)
  for (const name of names) {
    await run(`volume create ${name}-root --size 1GiB --replicas 3`)
    await run(`volume create ${name}-data --size 1GiB --replicas 3`)
  }

  await cordon('cordon')

  for (const name of names) {
    await run(
      `vm create ${name} --cpu 1 --memory 256MiB --volume ${name}-root --volume ${name}-data`,
    )
  }

  await cordon('uncordon')
  await until('the VMs to run', async () => {
    return (await run('vm list --where status.phase=Running -o name')).length === VMS || undefined
  })

  note({
    name: `maintenance of a node with ${VMS} VMs`,
    value: await timed(() => run(`node maintenance enable ${node} --wait --timeout 30m`)),
    peer: Math.ceil(VMS / AT_ONCE) * MIGRATION_MS,
    goal: 1.2,
    unit: 'ms',
    better: 'lower',
  })
}
