/**
 * Plays recorded state transitions of DRBD 9. A recording in `testdata/transitions` is a list of
 * steps (`> cut n1 n2; write n1`), each followed by the state in which the nodes settled. The lab
 * records and checks them on a real module; the unit tests hold the simulated DRBD to them.
 */
import { globSync } from 'node:fs'
import { join } from 'node:path'
import { type DesiredReplication, isLinked } from '@keelson/shared/model'
import type { ResourceConfig, ResourceState } from '../driver.ts'
import { configureVolume } from '../fake/fixture.ts'
import { MIB, type ReplicationNode } from './harness.ts'

/** Paths of all recordings. */
export const RECORDINGS: readonly string[] = globSync(
  join(import.meta.dirname, '../testdata/transitions/*.txt'),
).sort()

/** How many nodes a recording needs. */
export function countNodes(recording: string): number {
  return recording.includes('n4') ? 4 : 3
}

/** The nodes of a recording, named from n1, without any resource. */
export interface TransitionHarness {
  readonly hosts: readonly ReplicationNode[]
  /** A state counts as settled when it has not changed for this long. */
  readonly settleMs: number
  /** Accept whatever state the nodes settle in, instead of waiting for the recorded one. */
  readonly isRecording: boolean
  setLink(a: string, b: string, connected: boolean): void
  isolate(node: string): void
  /** Makes the node's kernel forget the resource, as a reboot does. */
  restart(node: string): Promise<void>
  write(node: string, state: ResourceState): Promise<void>
  pause(): Promise<void>
  now(): number
}

interface Run {
  readonly harness: TransitionHarness
  readonly configs: Map<string, ResourceConfig>
  /** Outcome of each node's last write. */
  readonly writes: Map<string, 'blocked' | 'done' | 'failed'>
}

const GIVE_UP_MS = 120_000
const QUICK_TIMEOUTS = {
  'net.timeout': '20',
  'net.ping-int': '3',
  'net.ping-timeout': '40',
  'net.connect-int': '3',
}

/** Plays the steps of a recording, and returns the recording with the states that were seen. */
export async function replayTransitions(
  harness: TransitionHarness,
  recording: string,
): Promise<string> {
  const run: Run = { harness, configs: new Map(), writes: new Map() }
  const [header = '', ...blocks] = recording.split(/^> /m)
  const outputBlocks = [header]
  for (const block of blocks) {
    const [step = '', ...recorded] = block.trim().split('\n')
    for (const action of step.split('; ')) await perform(run, action)
    outputBlocks.push(`${step}\n${await settle(run, recorded.join('\n'))}\n`)
  }

  return outputBlocks.join('> ')
}

async function perform(run: Run, step: string): Promise<void> {
  const { configs, harness, writes } = run
  const [verb, node = '', other = ''] = step.split(' ')

  const setDesired = (change: Partial<DesiredReplication>): void => {
    const config = configs.get(node)!
    configs.set(node, { ...config, replication: { ...config.replication, ...change } })
  }

  switch (verb) {
    case 'create':
      return create(run, Number(node), !step.endsWith('without quorum'))
    case 'require':
      return changeAll(configs, () => ({ copies: Number(node) }))
    case 'drop':
      return changeAll(configs, ({ peers }) => ({
        peers: peers.filter((peer) => peer.node !== node),
      }))
    case 'attach':
      return setDesired({ primary: true, ...(other === '--force' && { quorumOverride: 'once' }) })
    case 'detach':
      return setDesired({ primary: false })
    case 'discard':
      return setDesired({ primary: false, discardChanges: true })
    case 'clear-outdated':
      return setDesired({ clearOutdated: true })
    case 'stop':
    case 'start':
      return setDesired({ parked: verb === 'stop' })
    case 'expect-diskless': {
      const { peers } = configs.get(node)!.replication
      return setDesired({
        peers: peers.map((peer) => (peer.node === other ? { ...peer, role: 'TieBreaker' } : peer)),
      })
    }
    case 'cut':
      return harness.setLink(node, other, false)
    case 'isolate':
      return harness.isolate(node)
    case 'heal':
      for (const peer of configs.keys()) {
        if (peer !== node && (other === '' || other === peer)) harness.setLink(node, peer, true)
      }

      return
    case 'restart':
      return harness.restart(node)
    case 'write':
      writes.set(node, 'blocked')
      harness.write(node, stateOf(run, node)!).then(
        () => writes.set(node, 'done'),
        () => writes.set(node, 'failed'),
      )

      return
    default:
      throw new Error(`unknown step: ${step}`)
  }
}

/** Changes the desired state of every node. */
function changeAll(
  configs: Run['configs'],
  change: (replication: DesiredReplication) => Partial<DesiredReplication>,
): void {
  for (const [node, config] of configs) {
    const { replication } = config
    configs.set(node, { ...config, replication: { ...replication, ...change(replication) } })
  }
}

async function create({ configs, harness }: Run, replicas: number, quorum: boolean): Promise<void> {
  const volume = {
    tiebreakers: harness.hosts.length - replicas,
    sizeBytes: 16 * MIB,
    replication: { quorum, options: QUICK_TIMEOUTS },
  }

  for (const config of await configureVolume(harness.hosts, volume)) {
    configs.set(config.node, config)
  }
}

/**
 * Reconciles every node until their state has settled, and returns that state. `expectedState` is
 * what the recording has for this step. Any other state may only be slow to change, so the wait
 * goes on until `GIVE_UP_MS`, unless a new recording is being made.
 */
async function settle(run: Run, expectedState: string): Promise<string> {
  const { configs, harness } = run
  const startedAt = harness.now()
  let last = { state: '', since: startedAt }
  while (harness.now() - startedAt < GIVE_UP_MS) {
    for (const { driver, name } of harness.hosts) {
      await driver.ensureResource(configs.get(name)!).catch(() => undefined)
    }

    await harness.pause()

    const state = harness.hosts.map(({ name }) => describeNode(run, name)).join('\n')
    if (state !== last.state) last = { state, since: harness.now() }

    const isSettled = harness.now() - last.since >= harness.settleMs
    if (isSettled && (harness.isRecording || state === expectedState)) break
  }

  return last.state
}

function stateOf({ configs, harness }: Run, node: string): ResourceState | undefined {
  const { driver } = harness.hosts.find(({ name }) => name === node)!
  return driver.list()?.get(configs.get(node)!.uid)
}

function describeNode(run: Run, node: string): string {
  const state = stateOf(run, node)
  if (state === undefined) return `${node} down`

  const peers = state.peers.filter(isLinked).map((peer) => peer.node)
  const words = [node, state.role, state.disk]

  // A diskless node's quorum is left out, because real and simulated DRBD differ in it: only a real
  // tiebreaker denies itself quorum if its peers' data is older than it has seen.
  if (state.disk !== 'Diskless') words.push(`quorum:${state.quorum ? 'yes' : 'no'}`)

  words.push(`peers:${peers.join() || 'none'}`)
  if (run.writes.has(node)) words.push(`write:${run.writes.get(node)}`)
  return words.join(' ')
}
