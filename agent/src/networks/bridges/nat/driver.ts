/** Extends the bridge driver: a bridge with the NAT link is Ready only while NAT is set up. */
import { readFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import type { DesiredItem } from '@keelson/shared/model'
import { HOST_NAT, type ItemStatus } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import { describeError, type ItemDriver } from '../../../reconcile/index.ts'
import { WIREGUARD_INTERFACE } from '../../wireguard/index.ts'
import { readBridgeSpec } from '../spec.ts'
import type { BridgeStep } from '../step.ts'
import {
  type DefaultRoute,
  hasGate,
  listRules,
  type NatNode,
  readLink,
  restoreNat,
} from './kernel.ts'

/** About how long VMs are without outside access after a firewall flushes the rules. */
const CHECK_PERIOD_MS = 3_000

/** Restores NAT whenever it differs from what was loaded, and reports the node's uplink. */
export function withHostNat(
  bridges: ItemDriver<'bridge', BridgeStep>,
  node: NatNode & { readonly clock: Clock },
): ItemDriver<'bridge', BridgeStep | { readonly type: 'RestoreNat' }> {
  const { clock, connectionLimit, rulesFile, runner } = node
  /** nft rewrites rules as it loads them, so they can only be compared with an earlier listing. */
  let loaded:
    | { readonly source: string; readonly limit: number; readonly listing: string | undefined }
    | undefined

  /** Loading a file that cannot be read reports the cause. */
  const readSource = (): Promise<string> => readFile(rulesFile, 'utf8').catch(() => '')

  async function areRulesIntact(): Promise<boolean> {
    return (
      loaded?.listing !== undefined &&
      loaded.source === (await readSource()) &&
      loaded.limit === (await connectionLimit()) &&
      loaded.listing === (await listRules(runner)) &&
      (await hasGate(runner))
    )
  }

  async function restore(): Promise<void> {
    const source = await readSource()
    const limit = await connectionLimit()
    try {
      await restoreNat(node, limit)
    } catch (error) {
      throw new KeelsonError('FAILED_PRECONDITION', `cannot set up NAT: ${describeError(error)}`)
    }

    loaded = { source, limit, listing: await listRules(runner) }

    if (!source.includes(`table inet ${HOST_NAT.table}`) && loaded.listing === undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${rulesFile} does not define the table inet ${HOST_NAT.table}; copy the file from another node`,
      )
    }
  }

  return {
    ...bridges,
    async plan(item, signal) {
      if (!needsNat(item)) return bridges.plan(item, signal)

      // NAT comes first, so that the link never joins a bridge without its guard.
      const link = await readLink(runner)
      if (!link?.isConfigured || !(await areRulesIntact())) return { step: { type: 'RestoreNat' } }

      const { report, step } = await bridges.plan(item, signal)
      const status = { ...report?.status, ...uplinkStatus(link.defaultRoutes) }
      return {
        step,
        report: report && { ...report, status },
        nextAt: clock.now() + CHECK_PERIOD_MS,
      }
    },
    perform: (step, context) =>
      step.type === 'RestoreNat' ? restore() : bridges.perform(step, context),
  }
}

function needsNat({ intent, spec }: DesiredItem): boolean {
  if (intent === 'Absent') return false
  return readBridgeSpec(spec).ports.some(({ name }) => name === HOST_NAT.bridgePort)
}

function uplinkStatus(routes: readonly DefaultRoute[]): ItemStatus<'bridge'> {
  const outward = routes.filter(
    ({ dev, flags }) => dev !== WIREGUARD_INTERFACE && !flags.includes('dead'),
  )

  // Other tables count only on a node that relies on policy routing.
  const route = outward.find(({ table }) => table === undefined) ?? outward[0]
  if (!route) return { noDefaultRoute: true }

  return route.flags.includes('linkdown') ? { noCarrier: true } : {}
}
