/** The coordinator's CPU time for each backup of a schedule, in a small and a large cluster. */
import { startCluster } from './cluster.ts'
import { commandLineOf } from './command-line.ts'
import type { Note } from './figures.ts'

const VMS_PER_NODE = 50
const SMALL = 150
const LARGE = Number(process.env.BENCH_OBJECTS ?? 1_500)

/** Each VM has two replicated disks. Simulated nodes move no data. */
export async function benchSchedule(note: Note): Promise<void> {
  const peer = await msPerBackup(SMALL)
  const name = `backup schedule: CPU time per backup with ${LARGE} VMs, beside ${SMALL}`
  note({ name, value: await msPerBackup(LARGE), peer, unit: 'ms', better: 'lower', goal: 1.2 })
}

async function msPerBackup(vms: number): Promise<number> {
  const groups = Math.ceil(vms / VMS_PER_NODE)
  await using cluster = await startCluster(groups)
  const run = commandLineOf(cluster)

  const shape = '--cpu 1 --memory 64MiB --disk 1GiB --disk 1GiB --label tier=web'
  for (let group = 0; group < groups; group++) {
    await run(`vm create web${group} --count ${VMS_PER_NODE} ${shape} --timeout 10m`)
  }

  await cluster.quiet()
  await run('backup-target create nas --location /mnt/bench --save-key nas.key')
  await run('schedule create all --cron @yearly --select tier=web --target nas --keep-last 1')

  const before = (await cluster.cpuSeconds()).coordinator
  await run('schedule run all --timeout 30m')
  return (1_000 * ((await cluster.cpuSeconds()).coordinator - before)) / (groups * VMS_PER_NODE)
}
