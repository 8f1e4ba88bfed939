/**
 * Golden script verbs for disks and their pools. Declare the disks first with `disks n1 sdb=FREE`:
 *
 *     health n1 sdb=FAILING                 the node reports disk health
 *     judge                                 one pass of the controller that checks pools
 *     leave                                 one pass of the controller that drains them
 *     pool drain n1 fast | pool restore n1 fast | pool key n1 fast
 *     disk wipe n1 sdb | disk locate n1 sdb 60 | disk adopt n1 sdc fast
 *     disk done n1 [failed]                 the node finishes its disk tasks
 */
import type { HardwareSection, HealthVerdict } from '@keelson/shared/model'
import { isPoolHealthStale, poolsToDrain, tasksOf } from '../kinds/index.ts'
import { reportOf } from './report.ts'
import { recordReport, submit, type Verb } from './script-tools.ts'
import { stampedCommand, type World } from './world.ts'

export const DISK_VERBS: Readonly<Record<string, Verb>> = {
  health: (world, _command, [node = '', ...verdicts]) =>
    submit(world, 'RecordInventory', node, { node, sections: [healthOf(verdicts)] }),
  judge: (world) => {
    const pools = world.state.pools.sortedIds().filter((id) => isPoolHealthStale(world.state, id))
    return pools.length === 0 ? 'nothing is new' : submit(world, 'JudgePools', 'all', { pools })
  },
  leave: (world) =>
    poolsToDrain(world.state)
      .map(({ meta, spec }) => drain(world, spec.node, meta.name))
      .join('\n') || 'nothing is due',
  'pool drain': (world, _command, [node = '', pool = '']) => drain(world, node, pool),
  'pool restore': (world, _command, [node = '', pool = '']) =>
    submit(world, 'RestorePool', `${node}/${pool}`, { node, pool }),
  'pool key': (world, _command, [node = '', name = '']) => {
    const uid = world.state.pools.get(`${node}/${name}`)?.meta.uid ?? ''
    return submit(world, 'RevealPoolKey', `${node}/${name}`, { name, node, uid })
  },
  'disk adopt': (world, _command, [node = '', disk = '', pool = '']) =>
    submit(world, 'AdoptDisk', `${node}/${disk}`, { node, disk, pool }),
  'disk wipe': (world, _command, [node = '', disk = '']) =>
    submit(world, 'StartDiskTask', `${node}/${disk}`, {
      node,
      disk,
      task: 'Wipe',
      periodMs: 60_000,
    }),
  'disk locate': (world, _command, [node = '', disk = '', seconds = '0']) =>
    submit(world, 'StartDiskTask', `${node}/${disk}`, {
      node,
      disk,
      task: 'Locate',
      periodMs: Number(seconds) * 1_000,
    }),
  'disk done': (world, _command, [node = '', how = '']) => {
    const phase = how === 'failed' ? 'Failed' : 'Ready'
    const message = how === 'failed' ? 'it is mounted' : ''
    const diskTasks = tasksOf(world.state, node).map(({ id }) => ({ id, phase, message }) as const)
    return recordReport(world, node, reportOf({ diskTasks }))
  },
}

function drain(world: World, node: string, pool: string): string {
  const fields = { node, pool, concurrency: 0 }
  const { drain } = world.decide({
    ...stampedCommand(world, 'DrainPool', `${node}/${pool}`, fields),
    dryRun: true,
  }).outcome

  return [
    submit(world, 'DrainPool', `${node}/${pool}`, fields),
    ...(drain?.moves ?? []).map(({ subject, toNode }) => `  ${subject} to ${toNode}`),
    ...(drain?.blockers ?? []).map(({ reason, subject }) => `  ${subject} stays: ${reason}`),
  ].join('\n')
}

function healthOf(verdicts: readonly string[]): HardwareSection {
  const disks = verdicts.map((text) => {
    const [name = '', verdict = ''] = text.split('=')
    const reasons = verdict === 'OK' ? [] : [{ code: 'x', message: 'it predicts its failure' }]
    return { id: `disk-${name}`, verdict: verdict as HealthVerdict, reasons }
  })

  const times = { collectMs: 1, collectedAt: 0, sha256: verdicts.join() }
  return {
    name: 'health',
    meta: { name: 'health', status: 'OK', gaps: [], ...times },
    facts: { disks, memoryModules: [], links: [], pciDevices: [] },
  }
}
