/**
 * Opens the cluster store: the embedded one at startup, or etcd after winning the leader election.
 * A standby keeps a copy of the leader's state.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { createSteadyClock } from '@keelson/shared/runtime'
import { advertisedAddress } from '../auth/server-identity.ts'
import { RECORD_SCHEMAS } from '../state/index.ts'
import { checkSchemaVersions, stateCopier } from '../store/commit/index.ts'
import {
  checkOneCluster,
  createEtcdClient,
  createSharedStore,
  defragmentNext,
  openLmdbStore,
  type RegisteredCoordinator,
  register,
} from '../store/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import { createLastKnownTerm, type LastKnownTerm } from './last-known-state.ts'
import type { TermsOptions } from './terms.ts'

/** Opens the store, once or many times. */
export interface StoreOpener {
  readonly open: TermsOptions['openStore']
  /** This coordinator's name in the election. Absent with the embedded store. */
  readonly address?: string
  /** When this coordinator was elected; undefined if no other could lead. */
  turnAt(): number | undefined
  /** The leader's address; undefined if this coordinator is the leader or none is known. */
  leader(): string | undefined
  readonly recall: LastKnownTerm
  /** Records this coordinator and returns all of them. Absent with the embedded store. */
  readonly register?:
    | ((own: Omit<RegisteredCoordinator, 'address'>) => Promise<readonly RegisteredCoordinator[]>)
    | undefined
}

/** Opens the embedded store at once, and etcd when this coordinator becomes the leader. */
export async function createStoreOpener(deps: CoordinatorDeps): Promise<StoreOpener> {
  const { clock, data, log, options, rng } = deps
  const isNew = () => data.clusterId === undefined
  if (!options.etcd) {
    const open = async () => ({
      store: await openLmdbStore({ directory: data.storePath, create: isNew() }),
    })

    return { open, turnAt: () => undefined, leader: () => undefined, recall: () => undefined }
  }

  const client = await createEtcdClient(options.etcd)
  const name = advertisedAddress(options, Number(/\d+$/.exec(options.listen)?.[0]))
  const shared = createSharedStore(client, {
    // Setting the clock back must not make the leader trust its lease for longer.
    clock: createSteadyClock(clock),
    rng,
    name,
    etcd: options.etcd,
    ...(deps.leaseMs && { leaseMs: deps.leaseMs }),
    version: deps.version,
    recordForm: RECORD_SCHEMAS.newest,
    copier: stateCopier(),
    async checkRecords(get) {
      // An existing cluster keeps serving, and reports separate etcd clusters as a finding.
      if (isNew() || !(await get('cluster/info'))) await checkOneCluster(client)

      await checkSchemaVersions(get)
    },
    onWaiting(name) {
      leader = name
      log.info({ leader }, 'standing by')
    },
    onCompacted() {
      if (!options.defragmentsEtcd) return

      defragmentNext(client).then(
        (endpoint) => endpoint && log.info({ endpoint }, 'defragmented an etcd member'),
        (err) => log.warn({ err }, 'cannot defragment etcd'),
      )
    },
    onError: (err) => log.warn({ err }, 'etcd does not answer; trying again'),
    onUnwell: ({ endpoint, problem }) => log.warn({ endpoint, problem }, 'etcd is not well'),
  })

  let turnAt: number | undefined
  let leader: string | undefined

  const open = async (signal: AbortSignal) => {
    const owned = await shared.lead(signal)
    turnAt ??= clock.now()
    leader = undefined
    log.info({ name }, 'leading')
    if (isNew() || owned.store.revision > 0) return owned

    await owned.store.close()

    const problem = `${client.location} is empty, but should hold cluster ${data.clusterId}`
    throw new KeelsonError('DATA_LOSS', problem)
  }

  const recall = createLastKnownTerm(shared, { clock, rng })
  return {
    open,
    address: name,
    turnAt: () => turnAt,
    leader: () => leader,
    recall,
    register: (own) => register(client, { ...own, address: name }),
  }
}
