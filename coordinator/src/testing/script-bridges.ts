/**
 * Golden script verbs for bridges:
 *
 *     bridge create | update br0 --node a1 --port eth1,eth2 [--expect 4]
 *         [--bond bond0=eth2,eth3] [--vlan eth1=100] [--mtu 9000] [--trial yes]
 *     bridge delete br0 [--node a1]
 *     bridge report a1 Ready [message] [--with noCarrier]    the node's other items are ready
 *     failed a1 no such device                     the node fails to create any of them
 */
import type { ObservedItem } from '@keelson/shared/model'
import type { ScriptCommand } from '@keelson/shared/testing'
import { deriveDesiredState } from '../nodes/dispatch/index.ts'
import { convergedReport } from './agent-model.ts'
import { reportOf } from './report.ts'
import { list, recordReport, submit, type Verb } from './script-tools.ts'

export const BRIDGE_VERBS: Readonly<Record<string, Verb>> = {
  'bridge create': (world, { flag }, [name = '']) =>
    submit(world, 'CreateBridge', name, { name, labels: {}, spec: specOf(flag) }),
  'bridge update': (world, { flag }, [name = '']) => {
    const expectedResourceVersion = Number(flag('expect') ?? 0)
    const change = { name, spec: specOf(flag), expectedResourceVersion }
    return submit(world, 'UpdateBridge', name, change)
  },
  'bridge delete': (world, { flag }, [name = '']) =>
    submit(world, 'DeleteBridge', name, { name, node: flag('node') ?? '' }),
  'bridge report'(world, { flag }, [node = '', phase, ...words]) {
    const status = Object.fromEntries(list(flag('with')).map((name) => [name, true]))
    const bridge = { phase: phase as ObservedItem['phase'], message: words.join(' '), status }
    const report = convergedReport(world.state, node)
    const items = (report.items ?? []).map((item) =>
      item.kind === 'bridge' ? { ...item, ...bridge } : item,
    )

    return recordReport(world, node, { ...report, items })
  },
  failed: (world, _command, [node = '', ...words]) => {
    const { items = [] } = deriveDesiredState(world.state, node)
    const how = { phase: 'Failed', message: words.join(' '), status: {} } as const
    return recordReport(
      world,
      node,
      reportOf({ items: items.map(({ kind, uid }) => ({ kind, uid, ...how })) }),
    )
  },
}

function specOf(flag: ScriptCommand['flag']) {
  const [name = '', links] = (flag('bond') ?? '').split('=')
  const bond = { name, links: list(links), mode: 'ActiveBackup', lacp: 'Off' } as const
  const [port = '', vlan] = (flag('vlan') ?? '').split('=')
  return {
    node: flag('node') ?? '',
    ports: list(flag('port')),
    datapath: 'System' as const,
    ...(links && { bonds: [bond] }),
    ...(vlan && { accessVlans: { [port]: Number(vlan) } }),
    ...(flag('mtu') && { mtuBytes: Number(flag('mtu')) }),
    ...(flag('trial') && { trial: true }),
  }
}
