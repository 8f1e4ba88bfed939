/** Builds a storage class's replication policy from flags, and formats it for display. */
import {
  NoQuorumPolicy,
  noQuorumPolicyToJSON,
  QuorumMode,
  quorumModeToJSON,
  ReplicationPolicy,
  ReplicationProtocol,
  replicationProtocolToJSON,
} from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import type { Field } from '../../output/index.ts'
import { choice, repeated, toggle } from '../../verb/index.ts'

const PROTOCOLS = {
  A: ReplicationProtocol.REPLICATION_PROTOCOL_A,
  B: ReplicationProtocol.REPLICATION_PROTOCOL_B,
  C: ReplicationProtocol.REPLICATION_PROTOCOL_C,
} as const

const QUORUMS = {
  auto: QuorumMode.QUORUM_MODE_AUTO,
  majority: QuorumMode.QUORUM_MODE_MAJORITY,
  off: QuorumMode.QUORUM_MODE_OFF,
} as const

const NO_QUORUM = {
  'suspend-io': NoQuorumPolicy.NO_QUORUM_POLICY_SUSPEND_IO,
  'io-error': NoQuorumPolicy.NO_QUORUM_POLICY_IO_ERROR,
} as const

/** Flags of a class's replication. */
export const replicationFlags = {
  protocol: choice(
    wordsOf(PROTOCOLS),
    'DRBD protocol: A (asynchronous), B (memory-synchronous) or C (synchronous, the default)',
  ),
  quorum: choice(
    wordsOf(QUORUMS),
    'auto: a write needs two disks, or a grant from the coordinator; majority: the same, and ' +
      'only on DRBD 9; off: the writer never waits, and a failover needs --force',
  ),
  onNoQuorum: choice(
    wordsOf(NO_QUORUM),
    'suspend or fail I/O when quorum is lost (default: suspend-io)',
  ),
  drbdOption: repeated(
    'section.name=value',
    'DRBD option, such as net.ping-int=20; may be repeated',
    parseOption,
  ),
  alwaysReplicated: toggle(
    'use DRBD for single-replica volumes too, so that they can move and gain replicas',
  ),
} as const

/** What the user gave of `replicationFlags`. */
export interface ReplicationFlagValues {
  readonly protocol: keyof typeof PROTOCOLS | undefined
  readonly quorum: keyof typeof QUORUMS | undefined
  readonly onNoQuorum: keyof typeof NO_QUORUM | undefined
  readonly drbdOption: readonly (readonly [name: string, value: string])[]
  readonly alwaysReplicated: boolean
}

/** The policy as the API has it; undefined if all of it is left open. */
export function replicationPolicyFromFlags(
  flags: ReplicationFlagValues,
): ReplicationPolicy | undefined {
  const { alwaysReplicated, drbdOption, onNoQuorum, protocol, quorum } = flags
  const given = protocol ?? quorum ?? onNoQuorum
  if (given === undefined && drbdOption.length === 0 && !alwaysReplicated) return undefined
  return ReplicationPolicy.fromPartial({
    always: alwaysReplicated,
    ...(protocol && { protocol: PROTOCOLS[protocol] }),
    ...(quorum && { quorum: QUORUMS[quorum] }),
    ...(onNoQuorum && { onNoQuorum: NO_QUORUM[onNoQuorum] }),
    options: Object.fromEntries(drbdOption),
  })
}

/** What holds for the volumes of a class, also where its policy leaves it open. */
export function policyFields(given: ReplicationPolicy | undefined): Field[] {
  const policy = given ?? ReplicationPolicy.fromPartial({})
  const options = Object.entries(policy.options).sort(([a], [b]) => (a < b ? -1 : 1))
  const protocol =
    wordOf(PROTOCOLS, policy.protocol, 'C') ?? replicationProtocolToJSON(policy.protocol)

  const quorum = wordOf(QUORUMS, policy.quorum, 'auto') ?? quorumModeToJSON(policy.quorum)
  const onNoQuorum =
    wordOf(NO_QUORUM, policy.onNoQuorum, 'suspend-io') ?? noQuorumPolicyToJSON(policy.onNoQuorum)

  return [
    ['Replicated', policy.always ? 'always' : 'with two or more replicas'],
    ['Protocol', withMeaning(protocol, PROTOCOL_MEANINGS)],
    ['Quorum', withMeaning(quorum, QUORUM_MEANINGS)],
    ['Without quorum', withMeaning(onNoQuorum, NO_QUORUM_MEANINGS)],
    ['DRBD options', options.map(([name, value]) => `${name}=${value}`).join(', ')],
  ]
}

type Meanings = Readonly<Record<string, string>>

const PROTOCOL_MEANINGS: Meanings = {
  A: 'asynchronous: a write completes once it is on the local disk and sent',
  B: 'memory-synchronous: a write completes once the peers have received it',
  C: 'synchronous: a write completes once it is on every connected disk',
}

const QUORUM_MEANINGS: Meanings = {
  auto: 'a write needs two disks, or a recorded sole copy',
  majority: 'as auto, and only on nodes with DRBD 9',
  off: 'the writer never waits for a peer, and a failover needs --force',
}

const NO_QUORUM_MEANINGS: Meanings = {
  'suspend-io': 'I/O is suspended until quorum returns',
  'io-error': 'writes fail',
}

function withMeaning(word: string, meanings: Meanings): string {
  return word in meanings ? `${word} (${meanings[word]})` : word
}

function wordsOf<W extends string>(values: Readonly<Record<W, number>>): W[] {
  return Object.keys(values) as W[]
}

/** The word of a value, `unset` for none; undefined if it is newer than this program. */
function wordOf<W extends string>(
  values: Readonly<Record<W, number>>,
  value: number,
  unset: W,
): W | undefined {
  return value === 0 ? unset : wordsOf(values).find((word) => values[word] === value)
}

function parseOption(text: string): readonly [name: string, value: string] {
  const [, name, value] = /^([a-z]+\.[a-z0-9-]+)=(.+)$/.exec(text) ?? []
  if (name !== undefined && value !== undefined) return [name, value]
  throw usageError(`"${text}" is not an option such as net.ping-int=20`)
}
