/** `keelson node maintenance`: a drain that moves only VMs and NAT gateways, and its end. */
import { defineGroup, defineVerb, durationMs, type Verb } from '../../verb/index.ts'
import { canReboot } from './can-reboot.ts'
import { drainArgs, drainFlags, drainNodes, restore } from './drain.ts'

const enable = defineVerb({
  name: 'enable',
  summary: 'move VMs and NAT gateways off nodes, and leave their replicas in place',
  description:
    'The nodes are cordoned, and can then be rebooted or powered off. Exits with 4 if ' +
    'something cannot be moved.',
  args: drainArgs,
  flags: {
    ...drainFlags,
    duration: durationMs(
      'how long replicas wait for the node before they are rebuilt (default: 2h)',
    ),
  },
  examples: ['node maintenance enable n1', 'node maintenance enable n1 --duration 4h --dry-run'],
  run(invocation) {
    const maintenanceSeconds = Math.ceil((invocation.flags.duration ?? 0) / 1_000)
    return drainNodes(invocation, { keepReplicas: true, maintenanceSeconds })
  },
})

const disable: Verb = {
  ...restore,
  name: 'disable',
  summary: 'end maintenance mode, and move the VMs back',
  examples: ['node maintenance disable n1', 'node maintenance disable n1 --leave-vms'],
}

export const maintenance = defineGroup(
  'maintenance',
  'take a node out of service for a short time (maintenance mode)',
  [enable, disable, canReboot],
)
