/** Keeps the nftables rules against revoked nodes loaded. */
import { isIP } from 'node:net'
import type { CommandRunner } from '@keelson/shared/exec'
import type { DesiredItem, DesiredState } from '@keelson/shared/model'
import { decodeItem } from '@keelson/shared/node-items'
import { createKeyedQueue } from '@keelson/shared/runtime'
import { PEER_PORT } from '../../connection/peers/index.ts'
import { type Ledger, mergeNextDesiredState } from '../../ledger/index.ts'
import { createTableKeeper } from '../../nftables/index.ts'
import type { BatchDriver } from '../../reconcile/index.ts'
import { TRANSFER_PORT } from '../../storage/transfer/index.ts'
import { GENEVE_PORT } from '../ovn/index.ts'

interface RevokedPeersDeps {
  readonly node: string
  readonly runner: CommandRunner
  /** The ports of the coordinators, which a revoked server may still run. */
  readonly controlPorts: readonly number[]
}

interface RevokedPeers {
  /** Loads the rules before it stores a state, so that a new replica never meets a revoked peer. */
  readonly ledger: Ledger
  readonly driver: BatchDriver<'revokedPeers'>
}

/** About how long a revoked node has its peers back after a firewall flushes the rules. */
const PERIOD_MS = 3_000

/** Loads the rules of the stored desired state at once, so call it before DRBD starts. */
export async function openRevokedPeers(
  ledger: Ledger,
  { controlPorts, node, runner }: RevokedPeersDeps,
): Promise<RevokedPeers> {
  const table = createTableKeeper(runner, 'keelson-revoked')
  const queue = createKeyedQueue(1)
  /** An earlier agent may have left rules. */
  let mayHaveRules = true

  async function syncRules(desired: DesiredState | undefined): Promise<void> {
    const item = itemOf(desired)
    if (desired && item) {
      mayHaveRules = true
      await table.ensure(renderChains(item, drbdPorts(desired, controlPorts)))
    } else if (mayHaveRules) {
      await table.remove()
      mayHaveRules = false
    }
  }

  // A failure here or below does not stop the agent: the driver repeats and reports it.
  await syncRules(ledger.current()).catch(() => undefined)

  return {
    ledger: {
      ...ledger,
      store: (desired) =>
        queue.run('rules', async () => {
          if (itemOf(desired) ?? itemOf(ledger.current())) {
            const next = mergeNextDesiredState(ledger.current(), desired, node)
            await syncRules(next).catch(() => undefined)
          }

          await ledger.store(desired)
        }),
    },
    driver: {
      mode: 'Batch',
      name: 'revoked peers',
      kinds: ['revokedPeers'],
      periodMs: PERIOD_MS,
      capabilities: () => ['revokedPeers'],
      apply: () => queue.run('rules', () => syncRules(ledger.current())),
      report: () => ({ phase: 'Ready', message: '', status: {} }),
    },
  }
}

function itemOf(desired: DesiredState | undefined): DesiredItem | undefined {
  return desired?.items?.find(({ kind }) => kind === 'revokedPeers')
}

function drbdPorts({ replicas }: DesiredState, controlPorts: readonly number[]): readonly number[] {
  return replicas
    .flatMap(({ drbdPort, replication }) => [
      ...(drbdPort === undefined ? [] : [drbdPort]),
      ...(replication?.peers ?? []).map(({ port }) => port),
    ])
    .filter((port) => !controlPorts.includes(port))
}

/** The rules ignore the connection's state and the link, so they also end open connections. */
function renderChains({ spec }: DesiredItem, ports: readonly number[]): string {
  const { addresses } = decodeItem('revokedPeers', 'spec', spec)
  const tcp = [...new Set([PEER_PORT, TRANSFER_PORT, ...ports])].sort((a, b) => a - b).join(', ')
  const chain = (hook: string, side: string): string[] => [
    `chain ${hook} {`,
    `  type filter hook ${hook} priority filter - 10`,
    ...addresses.map((one) => `  ${isIP(one) === 6 ? 'ip6' : 'ip'} ${side} ${one} jump revoked`),
    '}',
  ]

  return [
    'chain revoked {',
    `  udp dport ${GENEVE_PORT} counter drop`,
    `  tcp dport { ${tcp} } counter drop`,
    `  tcp sport { ${tcp} } counter drop`,
    '}',
    ...chain('input', 'saddr'),
    ...chain('output', 'daddr'),
  ].join('\n')
}
