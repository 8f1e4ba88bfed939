/**
 * Reconciles the node's WireGuard tunnel and routing rules. If a desired state requires encryption,
 * plain text is blocked before any other driver acts on it.
 */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { type DesiredItem, type DesiredState, sameData } from '@keelson/shared/model'
import { decodeItem, type ItemReport } from '@keelson/shared/node-items'
import { createKeyedQueue } from '@keelson/shared/runtime'
import {
  type Ledger,
  mergeNextDesiredState,
  requiresEncryption,
  wireguardItem,
} from '../../ledger/index.ts'
import { type BatchDriver, describeError } from '../../reconcile/index.ts'
import { removeRules, runBatch } from './ip.ts'
import { blockingCommands } from './routing.ts'
import { createTunnel, type TunnelDeps } from './tunnel.ts'

interface WireguardNode extends TunnelDeps {
  readonly node: string
  /** "host:port" of the coordinators. */
  readonly servers: readonly string[]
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
  const { node, runner, servers, sysroot } = host
  const controlPorts = servers.map((server) => Number(server.split(':').at(-1)))
  const tunnel = createTunnel(host)
  const queue = createKeyedQueue(1)
  let blocked: readonly string[] = []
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

  /** Returns the item that the rules now follow. */
  async function syncRules(): Promise<DesiredItem | undefined> {
    const desired = ledger.current()
    blocked = []
    await (requiresEncryption(desired) ? block(desired) : removeRules(runner))
    return wireguardItem(desired)
  }

  async function apply(): Promise<void> {
    let encrypts = report?.status.encrypts ?? requiresEncryption(ledger.current())
    try {
      const item = await queue.run('rules', syncRules)
      if (item?.intent !== 'Present') {
        await tunnel.remove()
        report = { phase: 'Absent', message: '', status: {} }
        return
      }

      const spec = decodeItem('wireguard', 'spec', item.spec)
      encrypts = spec.encrypts

      const status = await tunnel.ensure(spec)
      refuseUserspaceDatapath(ledger.current(), sysroot)
      report = { phase: 'Ready', message: '', status: { ...status, encrypts } }
    } catch (error) {
      report = { phase: 'Failed', message: describeError(error), status: { encrypts } }
      throw error
    }
  }

  await block(ledger.current())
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
