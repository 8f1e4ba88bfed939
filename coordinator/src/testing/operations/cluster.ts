/**
 * A simulated cluster for tests of long-running operations. Its agents and controllers run one step
 * at a time, so a test can inject a fault between any two steps.
 */
import { assert, KeelsonError } from '@keelson/shared/errors'
import { replayScript } from '@keelson/shared/testing'
import {
  activeBackups,
  type Command,
  createTransitionCheck,
  DUAL_PRIMARY_MS,
  decide,
  isOnline,
  needsRefresh,
  runningOperationNames,
  vmsNeedingFailover,
  vmsWithoutQuorum,
  volumesNeedingDualPrimary,
  volumesToAttach,
} from '../../kinds/index.ts'
import {
  checkInvariants,
  createClusterState,
  parseRecordKey,
  RECORD_KINDS,
  RECORD_SCHEMAS,
  type StateView,
  type Write,
} from '../../state/index.ts'
import { pendingAssignments } from '../assignments.ts'
import { createDecideScript } from '../script-verbs.ts'
import { healingCommands } from '../walk-commands.ts'
import { createStamps, type Fields, stampedCommand, type World } from '../world.ts'
import { nextReport } from './agents.ts'
import { finishedCopies } from './imports.ts'

/** What a leader leaves behind: the encoded records by store key, and the time. */
export interface StoredCluster {
  readonly now: number
  readonly records: Readonly<Record<string, string>>
}

/** Looks at the state before a command. The result checks the state after it. */
export type CommandCheck = (state: StateView, command: Command) => () => void

/** A cluster under one leader. */
export interface ModelCluster extends World {
  /** Runs golden script commands, none of which may fail. */
  script(...lines: string[]): Promise<void>
  /** Returns the refusal, if the command is refused. */
  attempt<T extends Command['type']>(type: T, fields: Fields<T>): KeelsonError | undefined
  /** Runs agents and controllers until nothing changes, and yields after each change. */
  steps(): Generator<void>
  settle(): void
  /** Lets this much time pass, and settles. */
  wait(minutes: number): void
  save(): StoredCluster
}

const MAX_ROUNDS = 40

/** Encodes a world's records as the store has them. */
export function saveCluster({ now, state }: Pick<World, 'now' | 'state'>): StoredCluster {
  const records = RECORD_KINDS.filter((kind) => kind !== 'event').flatMap((kind) =>
    [...state.table(kind).entries()].map(([id, value]) => [
      `${kind}/${id}`,
      RECORD_SCHEMAS.encode({ kind, value }, RECORD_SCHEMAS.newest),
    ]),
  )

  return { now: now(), records: Object.fromEntries(records) }
}

function loadWorld({ now, records }: StoredCluster, check?: CommandCheck): World {
  const state = createClusterState()
  const writes = Object.entries(records).map(([key, text]) => {
    const { id, kind } = parseRecordKey(key)
    return { kind, id, value: RECORD_SCHEMAS.decode(kind, id, text) } as Write
  })

  state.apply(writes, 1)

  const stamps = createStamps()
  stamps.advance(now - stamps.now())

  const world: World = {
    ...stamps,
    state,
    // Each leader hands out other UIDs.
    stamp: (subject, actor) => stamps.stamp(`${now} ${subject}`, actor),
    decide(command) {
      if (command.type === 'LoseNode') reportLostPeer(world, command.node)

      const decision = decide(state, command)
      if (decision.writes.length === 0 || command.dryRun) return decision

      const strayed = createTransitionCheck(state, command)
      const verify = check?.(state, command)
      state.apply(decision.writes, state.revision + 1)
      stamps.advance(10)

      const broken = [...checkInvariants(state), ...strayed()]
      assert(broken.length === 0, `${command.type} breaks ${JSON.stringify(broken)}`)
      verify?.()
      return decision
    },
    run: (type, subject, fields) =>
      world.decide(stampedCommand(world, type, subject, fields)).outcome,
  }

  return world
}

/** An offline node is powered off in this model. Its peers notice before anyone deletes it. */
function reportLostPeer({ run, state }: World, lost: string): void {
  for (const name of [...state.nodeIndex.volumesOn(lost)]) {
    for (const { node, replication } of state.volumes.get(name)!.status.replicas) {
      const link = replication?.peers.find((peer) => peer.node === lost)
      if (!replication || link?.connection !== 'Connected' || !isOnline(state, node)) continue

      const down = { ...link, connection: 'Connecting', replication: 'Off' }
      const peers = replication.peers.map((peer) => (peer === link ? down : peer))
      const { appliedGeneration, observedAt, replicas: all } = nextReport(state, node)
      const replicas = all
        .filter(({ volumeUid }) => state.nodeIndex.volumeByUid(volumeUid) === name)
        .map((replica) => ({ ...replica, replication: { ...replication, peers } }))

      const observed = {
        appliedGeneration,
        observedAt,
        full: false,
        replicas,
        pools: [],
        snapshots: [],
      }

      run('RecordObserved', node, { node, observed })
    }
  }
}

/** Starts a new leader on a store. */
export function loadCluster(stored: StoredCluster, check?: CommandCheck): ModelCluster {
  const world = loadWorld(stored, check)
  const { state } = world

  const refusalOf = (command: Command): KeelsonError | undefined => {
    try {
      world.decide(command)
      return undefined
    } catch (error) {
      if (error instanceof KeelsonError && error.code !== 'INTERNAL') return error
      throw error
    }
  }

  const cluster: ModelCluster = {
    ...world,
    async script(...lines) {
      const output = await replayScript(`${lines.join('\n')}\n----\n`, createDecideScript(world))
      assert(!/^error/m.test(output), output)
    },
    attempt: (type, fields) => refusalOf(stampedCommand(world, type, '', fields)),
    *steps() {
      for (let round = 0, start = 0; start < state.revision; round++) {
        assert(round < MAX_ROUNDS, 'the cluster settles')
        start = state.revision

        for (const command of oneRound(world)) {
          const before = state.revision
          const refusal = refusalOf({
            ...command,
            stamp: { ...command.stamp, actor: 'controller/test' },
          })
          if (refusal && !RETRIED.has(command.type)) throw refusal
          if (state.revision > before) yield
        }
      }
    },
    settle: () => void [...cluster.steps()],
    wait(minutes) {
      world.advance(minutes * 60_000)
      cluster.settle()
    },
    save: () => saveCluster(world),
  }

  return cluster
}

/** The real controllers expect refusals of these, and try again. */
const RETRIED: ReadonlySet<Command['type']> = new Set([
  'AttachVolume',
  'MoveVirtualMachine',
] as const)

function* oneRound(world: World): Generator<Command> {
  const { state } = world
  const command = <T extends Command['type']>(type: T, fields: Fields<T>): Command =>
    stampedCommand(world, type, '', fields)

  yield command('RefreshVolumes', {
    volumes: state.volumes.sortedIds().filter((name) => needsRefresh(state, name)),
  })

  for (const node of state.nodes.sortedIds()) {
    if (isOnline(state, node)) {
      yield command('RecordObserved', { node, observed: nextReport(state, node) })
    }
  }

  for (const name of runningOperationNames(state)) yield command('AdvanceOperation', { name })

  for (const operation of state.rebalances.sortedIds()) {
    yield command('AdvanceRebalance', { operation })
  }

  for (const uid of state.table('volumeExport').sortedIds()) {
    yield command('AdvanceExport', { uid, idleMs: 0 })
  }

  for (const name of state.table('dataBackupTarget').sortedIds()) {
    yield command('AdvanceBackupTarget', { name })
  }

  for (const name of activeBackups(state).endedRestores) yield command('CleanUpRestore', { name })
  for (const fields of finishedCopies(state)) yield command('RecordImportProgress', fields)
  yield* healingCommands(world)
  if (state.virtualMachines.size === 0) return

  yield command('RefreshVirtualMachines', { machines: state.virtualMachines.sortedIds() })
  yield command('FinishDetaches', { volumes: state.volumes.sortedIds() })

  for (const name of state.table('vmSnapshot').sortedIds()) {
    yield command('RefreshVmSnapshot', { name })
  }

  for (const name of [...vmsNeedingFailover(state), ...vmsWithoutQuorum(state)]) {
    yield command('MoveVirtualMachine', { name, toNode: '', isOutvoted: true })
  }

  yield command('TellCarriers', { carriers: pendingAssignments(state) })

  for (const item of [...state.table('hostItem').values()]) {
    const { node } = item
    for (const volume of volumesToAttach(state, item)) {
      yield command('AttachVolume', { volume, node, sharedMs: 0, force: false })
    }

    for (const volume of volumesNeedingDualPrimary(state, item, world.now())) {
      yield command('AttachVolume', { volume, node, sharedMs: DUAL_PRIMARY_MS, force: false })
    }
  }
}
