/**
 * Reconciles the node's WireGuard tunnel, routing rules and packet filter. If a desired state
 * requires encryption, plain text is blocked before any other driver acts on it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type DesiredItem, type DesiredState, sameData } from '@keelson/shared/model'
import { decodeItem, type ItemReport, type ItemStatus, specField } from '@keelson/shared/node-items'
import { createKeyedQueue } from '@keelson/shared/runtime'
import {
  type Ledger,
  mergeNextDesiredState,
  requiresEncryption,
  wireguardItem,
} from '../../ledger/index.ts'
import { type BatchDriver, describeError } from '../../reconcile/index.ts'
import { createPlainTextFilter } from './filter.ts'
import { removeRules, runBatch } from './ip.ts'
import { blockingCommands } from './routing.ts'
import { createTunnel, type TunnelDeps } from './tunnel.ts'

interface WireguardNode extends TunnelDeps {
  readonly node: string
  /** The ports of the coordinators. */
  readonly controlPorts: readonly number[]
}

interface Wireguard {
  /** Stores a desired state only after plain text is blocked for everything in it. */
  readonly ledger: Ledger
  readonly driver: BatchDriver<'wireguard'>
}

/** Short enough to restore a deleted interface before DRBD gives up its connections. */
const PERIOD_MS = 5_000

/** Blocks plain text if the stored desired state requires it, and throws if it cannot. */
export async function openWireguard(ledger: Ledger, host: WireguardNode): Promise<Wireguard> {
  const { controlPorts, node, runner, sysroot } = host
  const tunnel = createTunnel(host)
  const filter = createPlainTextFilter(runner)
  const queue = createKeyedQueue(1)
  let blocked: readonly string[] = []
  /** Undefined until the filter has been loaded or removed: an earlier agent may have left it. */
  let isFiltering: boolean | undefined
  let report: ItemReport<'wireguard'> | undefined

  async function block(desired: DesiredState | undefined): Promise<void> {
    if (!desired || !requiresEncryption(desired)) return

    const spec = decodeItem('wireguard', 'spec', wireguardItem(desired)!.spec)
    const commands = blockingCommands(spec, desired.replicas, controlPorts)
    if (sameData(commands, blocked)) return

    await runBatch(runner, commands).catch((cause) => {
      throw new KeelsonError('FAILED_PRECONDITION', 'cannot block unencrypted traffic', { cause })
    })
    blocked = commands
  }

  async function syncFilter(desired: DesiredState | undefined): Promise<void> {
    const item = wireguardItem(desired)
    if (
      desired &&
      item?.intent === 'Present' &&
      specField('wireguard', item.spec, 'dropsPlainText')
    ) {
      const { address } = decodeItem('wireguard', 'spec', item.spec)
      isFiltering = true
      await filter.ensure({ address, controlPorts, replicas: desired.replicas })
    } else if (isFiltering !== false) {
      await filter.remove()
      isFiltering = false
    }
  }

  /** Returns the item that the rules now follow. */
  async function syncRules(): Promise<DesiredItem | undefined> {
    const desired = ledger.current()
    blocked = []
    await (requiresEncryption(desired) ? block(desired) : removeRules(runner))
    return wireguardItem(desired)
  }

  async function apply(): Promise<void> {
    // What the node has achieved is reported with a failure too: its peers need its key.
    let status: ItemStatus<'wireguard'> = {
      encrypts: report?.status.encrypts ?? requiresEncryption(ledger.current()),
    }

    try {
      const item = await queue.run('rules', syncRules)
      const filtered = queue.run('rules', () => syncFilter(ledger.current()))

      // The tunnel is also set up on a node that cannot filter, whose volumes need it.
      const [{ status: filterOutcome }] = await Promise.allSettled([filtered])
      if (item?.intent !== 'Present') {
        await filtered
        await tunnel.remove()
        report = { phase: 'Absent', message: '', status: {} }
        return
      }

      const spec = decodeItem('wireguard', 'spec', item.spec)
      status = { encrypts: spec.encrypts }

      // Confirmed even if the tunnel fails, or encryption could not be turned off on such a node.
      if (filterOutcome === 'fulfilled') status = { ...status, mesh: spec.mesh }

      status = { ...status, ...(await tunnel.ensure(spec)) }
      await filtered
      refuseUserspaceDatapath(ledger.current(), sysroot)
      report = { phase: 'Ready', message: '', status }
    } catch (error) {
      report = { phase: 'Failed', message: describeError(error), status }
      throw error
    }
  }

  await block(ledger.current())

  // Before DRBD and OVN listen. A failure does not stop the agent: the driver retries.
  const isKnown = wireguardItem(ledger.current()) !== undefined
  await (isKnown ? syncFilter(ledger.current()) : filter.removeSavedRules()).catch(() => undefined)

  return {
    ledger: {
      ...ledger,
      store: (desired) =>
        queue.run('rules', async () => {
          if (wireguardItem(desired) ?? wireguardItem(ledger.current())) {
            await block(mergeNextDesiredState(ledger.current(), desired, node))
          }

          await ledger.store(desired)
        }),
    },
    driver: {
      mode: 'Batch',
      name: 'wireguard',
      kinds: ['wireguard'],
      periodMs: PERIOD_MS,
      capabilities: () => ['wireguard'],
      async apply() {
        if (wireguardItem(ledger.current())) await apply()
        else report = undefined
      },
      report: () => report,
    },
  }
}

function refuseUserspaceDatapath(desired: DesiredState | undefined, sysroot: string): void {
  const hasNetworks = desired?.items?.some(({ kind }) => kind === 'network')
  if (hasNetworks && !existsSync(join(sysroot, 'sys/module/openvswitch'))) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      'the userspace datapath of Open vSwitch bypasses WireGuard: load the openvswitch module',
    )
  }
}
