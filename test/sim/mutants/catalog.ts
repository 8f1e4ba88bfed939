/** The product's safety guards, and the bugs that result from disabling them. */

/** A declared function, which need not be exported. */
interface Guard {
  readonly file: string
  /** What it returns when it has no objection. */
  readonly permit: unknown
}

const coordinator = (path: string, permit?: unknown): Guard => ({
  file: `coordinator/src/kinds/${path}.ts`,
  permit,
})

const agent = (path: string, permit?: unknown): Guard => ({ file: `agent/src/${path}.ts`, permit })

/** The guards by function name. */
export const GUARDS = {
  whyNotRemovable: coordinator('storage/replica/removal'),
  holdsLastSnapshot: coordinator('storage/replica/removal', false),
  hasNoWritesOfItsOwn: coordinator('storage/replica/removal', true),
  nodesNewerThan: coordinator('storage/replica/current-replicas', []),
  possibleHolders: coordinator('storage/replica/current-replicas', []),
  retiredHolders: coordinator('storage/replica/current-replicas', []),
  configurationOf: coordinator('storage/replica/safety-rule', []),
  hasReleased: coordinator('storage/replica/writer-stages', true),
  isRefusedByEnough: coordinator('storage/replica/writer-stages', true),
  mayWrite: coordinator('storage/replica/writer-stages', true),
  canEnforceCopies: coordinator('storage/replica/sole-copies', true),
  willStayRedundant: coordinator('storage/replica/redundancy', true),
  mayLeaveSecondPrimary: coordinator('storage/replica/grants', true),
  mayHaveOnlyCopy: coordinator('storage/replica/lost-replica', false),
  requiredCopies: { file: 'coordinator/src/state/quorum.ts', permit: undefined },
  isDualPrimary: { file: 'coordinator/src/state/dual-primary.ts', permit: false },
  quorumLenderOf: { file: 'coordinator/src/state/dual-primary.ts', permit: undefined },
  heldSource: { file: 'coordinator/src/state/retired-replicas.ts', permit: undefined },
  isTransferred: coordinator('storage/replica/transfer', true),
  isConfirmedOff: coordinator('storage/replica/unreachable-node', true),
  requireRemoteAccess: coordinator('storage/volume/attach-checks'),
  requireUnused: coordinator('storage/volume/exclusive-access'),
  areWritesReplicated: coordinator('storage/volume/exclusive-access', true),
  requireDualPrimarySafe: coordinator('storage/volume/attach-checks'),
  refuseStillReplicating: coordinator('cluster/node/still-running'),
  findHolder: coordinator('vms/vm/live-migration'),
  whyNoQuorumFailover: coordinator('vms/vm/quorum-failover'),
  failoverDelayMs: coordinator('vms/vm/failover-delay', 0),
  whyReplicasDiffer: coordinator('cluster/history/compare-replicas'),
  findClaim: coordinator('cluster/history/check'),
  leavesGap: { file: 'coordinator/src/store/archive/tail.ts', permit: false },
  continuesLog: { file: 'shared/src/archive/frames.ts', permit: true },
  startWatchdog: agent('vms/watchdog/watchdog', { isFenced: () => false, stop: () => undefined }),
  mayBePrimary: agent('storage/volumes/plan-resource', true),
  mayResyncFromStalePeer: agent('storage/drbd/sync-source', false),
  needsResumeHold: agent('storage/drbd/resume-hold', false),
  hasIncompleteDisk: agent('storage/drbd/absent-peers', false),
  planWait: agent('vms/plan-fencing'),
  hasMigratedAway: agent('vms/migration/plan', true),
} satisfies Record<string, Guard>

export type GuardName = keyof typeof GUARDS

/** The guards that each bug disables, by the mix that has to find it. */
export const MUTANTS: Readonly<Record<string, Record<string, readonly GuardName[]>>> = {
  storage: {
    'write beside another writer': ['requireUnused', 'mayWrite', 'mayLeaveSecondPrimary'],
    'write to one disk without a grant': ['requiredCopies'],
    'let two primaries write without each other': ['isDualPrimary'],
    'lend quorum to a diskless primary beside another': ['quorumLenderOf'],
    'trust a diskless writer to count disks': ['canEnforceCopies'],
    // Without the second, the entry would still wait until the writer has applied its new epoch.
    'end a sole copy while its writer needs no quorum': ['willStayRedundant', 'configurationOf'],
    'trust a report from before a change of the record': ['configurationOf'],
    'take any UpToDate replica for current': ['nodesNewerThan'],
    'attach without a replica under local access': ['requireRemoteAccess'],
    'ignore a sole copy': ['possibleHolders'],
    'remove a needed replica and forget its writes': ['whyNotRemovable', 'retiredHolders'],
    'delete a replica without retiring it': ['hasNoWritesOfItsOwn'],
    'delete a lost node without consent': ['mayHaveOnlyCopy'],
  },
  recovery: {
    'append to an archive that lacks transactions': ['leavesGap', 'continuesLog'],
  },
  'no-log': {
    'give orders to a node that is ahead': ['findClaim'],
    'trust the replicas of a restored state': ['whyReplicasDiffer'],
  },
  safety: {
    'start a VM before the old node releases it': ['findHolder'],
    'fail over without the delay': ['failoverDelayMs'],
    'accept a replicating node as dead': ['refuseStillReplicating'],
    'end an offline move before its transfer': ['isTransferred'],
    'never self-fence': ['startWatchdog'],
  },
}
