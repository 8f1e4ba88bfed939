/** The gRPC handlers of DiskService, for the physical disks of nodes. */
import { type DiskServiceService, DiskTaskPhase } from '@keelson/shared/api'
import { diskCodec } from '@keelson/shared/codec'
import { KeelsonError } from '@keelson/shared/errors'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import { type Disk, type PhysicalDisk, whyPoolClosed } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import {
  diskHealthOf,
  disksOf,
  findDisk,
  findNode,
  poolsOnDisk,
  requireFound,
  tasksOf,
  whyNotPull,
} from '../../kinds/index.ts'
import { requireReadAccess } from '../authorization.ts'
import { decodeToken, encodeToken, pageSize } from '../listing/index.ts'
import { authorizeMutation } from '../mutation.ts'
import { presentDrain } from '../present.ts'
import type { CurrentTerm, Term } from '../term.ts'
import { busyVolumes } from '../volume-in-use.ts'

const DAY_SECONDS = 24 * 3_600
/** A node that has not responded by then no longer wipes the disk. */
const WIPE_MS = 120_000

const PHASES = {
  Pending: DiskTaskPhase.DISK_TASK_PHASE_PENDING,
  Done: DiskTaskPhase.DISK_TASK_PHASE_DONE,
  Failed: DiskTaskPhase.DISK_TASK_PHASE_FAILED,
} as const

/** DiskService. */
export function diskHandlers(
  current: CurrentTerm,
  clock: Clock,
): ServiceHandlers<typeof DiskServiceService> {
  const shown = (term: Term, node: string, { uid }: PhysicalDisk) =>
    diskCodec.write(
      requireFound(
        [...disksIn(term, node, clock.now())].find(({ disk }) => disk.uid === uid),
        'disk',
        uid,
      ),
    )

  return {
    async listDisks({ node, pageSize: asked, pageToken }, context) {
      requireReadAccess(context)
      const term = current(context)
      const { state } = term.pipeline
      if (node !== '') findNode(state, node)

      const limit = pageSize(asked)
      const last = pageToken === '' ? '' : decodeToken(pageToken)
      const [lastNode = ''] = last.split('/')
      const disks: Disk[] = []
      const nodes = node === '' ? state.nodes.sortedIds() : [node]
      for (const name of nodes.filter((one) => one >= lastNode)) {
        const inside = [...disksIn(term, name, clock.now())]
        // If the previous page's last disk is gone, the listing restarts at its node's first disk.
        const at = inside.findIndex(({ disk }) => `${name}/${disk.uid}` === last)
        disks.push(...inside.slice(at + 1))
        if (disks.length > limit) break
      }

      await term.pipeline.settled()

      const page = disks.slice(0, limit)
      const end = page.at(-1)
      const more = disks.length > limit && end !== undefined
      return {
        disks: page.map(diskCodec.write),
        nextPageToken: more ? encodeToken(`${end.node}/${end.disk.uid}`) : '',
      }
    },

    ...taskHandlers(current, shown),

    async drainDisk({ concurrency, disk, dryRun, node }, context) {
      const { submit } = authorizeMutation(current, context)
      const pool = poolOf(current(), node, disk)
      const busy = await busyVolumes(current(), node)
      const { outcome } = await submit('DrainPool', { node, pool, busy, concurrency, dryRun })
      return { pool, ...presentDrain(outcome, dryRun) }
    },

    async restoreDisk({ disk, dryRun, node }, context) {
      const { submit } = authorizeMutation(current, context)
      const pool = poolOf(current(), node, disk)
      await submit('RestorePool', { node, pool, dryRun })
      return {}
    },

    async adoptDisk({ disk, dryRun, node, pool }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const { diskPlans: [plan] = [] } = (await submit('AdoptDisk', { node, disk, pool, dryRun }))
        .outcome

      const found = findDisk(term.pipeline.state, node, disk)
      return { disk: shown(term, node, found), action: plan?.action ?? '' }
    },
  }
}

/** Handlers for one-time disk tasks on a node. */
function taskHandlers(
  current: CurrentTerm,
  shown: (term: Term, node: string, disk: PhysicalDisk) => ReturnType<typeof diskCodec.write>,
): ServiceHandlers<typeof DiskServiceService> {
  return {
    async locateDisk({ disk, node, periodSeconds }, context) {
      const { submit, term } = authorizeMutation(current, context)
      if (periodSeconds > DAY_SECONDS) {
        throw new KeelsonError(
          'INVALID_ARGUMENT',
          `period_seconds is ${periodSeconds}: the locate LED can stay on for at most a day (${DAY_SECONDS} s)`,
        )
      }

      const task = { node, disk, task: 'Locate', periodMs: periodSeconds * 1_000 } as const
      const { diskTask = '' } = (await submit('StartDiskTask', task)).outcome
      const found = findDisk(term.pipeline.state, node, disk)
      return { task: diskTask, disk: shown(term, node, found) }
    },

    async wipeDisk({ disk, dryRun, node }, context) {
      const { submit, term } = authorizeMutation(current, context)
      const task = { node, disk, task: 'Wipe', periodMs: WIPE_MS, dryRun } as const
      const { diskTask = '' } = (await submit('StartDiskTask', task)).outcome
      const found = findDisk(term.pipeline.state, node, disk)
      return { task: dryRun ? '' : diskTask, disk: shown(term, node, found) }
    },

    async getDiskTask({ node, task }, context) {
      requireReadAccess(context)
      const { pipeline } = current(context)
      const { message, phase } = requireFound(
        tasksOf(pipeline.state, node).find(({ id }) => id === task),
        'disk task',
        task,
      )

      await pipeline.settled()
      return { phase: PHASES[phase], message }
    },
  }
}

/** The node-local name of the only pool on a disk; FAILED_PRECONDITION for none or several. */
function poolOf({ pipeline: { state } }: Term, node: string, asked: string): string {
  const disk = findDisk(state, node, asked)
  const pools = poolsOnDisk(state, node, disk)
  const [pool] = pools
  if (pool !== undefined && pools.length === 1) return pool.slice(node.length + 1)

  const problem = pool === undefined ? 'is not part of a pool' : `is part of ${pools.join(' and ')}`
  throw new KeelsonError('FAILED_PRECONDITION', `disk ${disk.kernelName} of ${node} ${problem}`, {
    details:
      pool === undefined ? [] : ['move their volumes individually: keelson volume replica migrate'],
  })
}

/** A node's disks, with all known details. */
function* disksIn(
  { dispatcher, pipeline: { state } }: Term,
  node: string,
  now: number,
): Generator<Disk> {
  const health = diskHealthOf(state, node)
  const presence = dispatcher.presence(node)
  const metrics = presence?.connected ? (presence.readings?.disks ?? []) : []
  const lit = tasksOf(state, node).filter(
    ({ phase, type, until }) => type === 'Locate' && phase === 'Done' && until > now,
  )

  for (const disk of disksOf(state, node) ?? []) {
    const { uid } = disk
    const [pool = ''] = poolsOnDisk(state, node, disk)
    const known = state.pools.get(pool)
    const poolClosed = known && whyPoolClosed(known)
    const verdict = health.get(uid)
    const reading = metrics.find((one) => one.uid === uid)
    const light = lit.find(({ diskUid }) => diskUid === uid)
    yield {
      node,
      disk,
      pool: pool.slice(node.length + 1),
      pullBlockers: whyNotPull(state, node, disk),
      ...(poolClosed !== undefined && { poolClosed }),
      ...(verdict && { health: verdict }),
      ...(reading && { reading }),
      ...(light && { locateUntil: light.until }),
    }
  }
}
