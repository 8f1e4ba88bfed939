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
  whyLastCurrent: coordinator('storage/replica/removal'),
  whyNeededForRedundancy: coordinator('storage/replica/removal'),
  holdsLastSnapshot: coordinator('storage/replica/removal', false),
  mayHaveUnreportedWrites: coordinator('storage/replica/unreported-sync', false),
  whyMembershipFrozen: coordinator('storage/replica/membership'),
  requireCurrentReplica: coordinator('storage/replica/membership'),
  replicasNewerThan: coordinator('storage/replica/newer-data', []),
  keepsUpWith: coordinator('storage/replica/current-replicas', true),
  mayHaveWrittenInMinority: coordinator('storage/replica/current-replicas', false),
  hasReleased: coordinator('storage/replica/possible-writers', true),
  mayWriteToMinority: coordinator('storage/replica/safety-rule', false),
  reachesCurrentData: coordinator('storage/replica/diskless-writers', true),
  mayTakeOver: coordinator('storage/replica/handover', true),
  isHandedBack: coordinator('storage/replica/handover', false),
  isTransferred: coordinator('storage/replica/transfer', true),
  isConfirmedOff: coordinator('storage/replica/unreachable-node', true),
  hasVanished: coordinator('storage/replica/unreachable-node', false),
  requireKnownWriters: coordinator('storage/replica/unrecorded-writers'),
  requireUnused: coordinator('storage/volume/exclusive-access', []),
  areWritesReplicated: coordinator('storage/volume/exclusive-access', true),
  requireDualPrimarySafe: coordinator('storage/volume/attach-checks'),
  requireQuorumOverride: coordinator('storage/volume/attach-quorum'),
  mayHaveWrittenAlone: coordinator('storage/replica/safety-rule', false),
  isLastCopy: coordinator('cluster/node/remove-lost', false),
  refuseStillReplicating: coordinator('cluster/node/still-running'),
  findHolder: coordinator('vms/vm/live-migration'),
  whyNoQuorumFailover: coordinator('vms/vm/quorum-failover'),
  failoverDelayMs: coordinator('vms/vm/failover-delay', 0),
  mayNeedParkedSource: coordinator('storage/replica/parked-source', false),
  findFormerPeers: coordinator('cluster/recovery/volumes', []),
  whyPrimaryWouldHang: coordinator('storage/replica/removal'),
  isProtected: { file: 'coordinator/src/nodes/dispatch/held-deletions.ts', permit: false },
  startWatchdog: agent('vms/watchdog/watchdog', { isFenced: () => false, stop: () => undefined }),
  mayBePrimary: agent('storage/volumes/plan-resource', true),
  mayResyncFromStalePeer: agent('storage/drbd/sync-source', false),
  planWait: agent('vms/plan-fencing'),
  hasMigratedAway: agent('vms/migration/plan', true),
} satisfies Record<string, Guard>

export type GuardName = keyof typeof GUARDS

/** The guards that each bug disables, by the mix that has to find it. */
export const MUTANTS: Readonly<Record<string, Record<string, readonly GuardName[]>>> = {
  storage: {
    'remove the last up-to-date replica': ['whyNotRemovable'],
    'ignore missed writes': ['replicasNewerThan'],
    'attach beside an unfenced writer': ['requireUnused'],
    'take every offline node for powered off': ['isConfirmedOff'],
    'assume that an offline writer lacks quorum': ['areWritesReplicated'],
    'delete a lost node without consent': ['isLastCopy', 'mayHaveWrittenAlone'],
    'hand over to a stale migration target': ['mayTakeOver'],
    'forget a writer at its detach': ['hasReleased'],
    'change voters beside a stale replica': ['whyMembershipFrozen', 'requireCurrentReplica'],
  },
  safety: {
    'start a VM before the old node releases it': ['findHolder'],
    'fail over without the delay': ['failoverDelayMs'],
    'accept a replicating node as dead': ['refuseStillReplicating'],
    'end an offline move before its transfer': ['isTransferred'],
    'never self-fence': ['startWatchdog'],
  },
}
