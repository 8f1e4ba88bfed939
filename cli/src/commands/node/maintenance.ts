/** `keelson node maintenance`: a drain that moves only VMs and NAT gateways, and its end. */
import { defineGroup, durationMs, renamed, type Verb } from '../../verb/index.ts'
import { canReboot } from './can-reboot.ts'
import { drain, restore } from './drain.ts'

const enable: Verb = {
  ...drain,
  name: 'enable',
  summary: 'move VMs and NAT gateways off nodes, and leave their replicas in place',
  description:
    'The nodes are cordoned, and can then be rebooted or powered off. Exits with 4 if ' +
    'something cannot be moved.',
  flags: {
    ...drain.flags,
    for: renamed(
      'duration',
      durationMs('how long replicas wait for the node before they are rebuilt (default: 2h)'),
    ),
  },
  examples: ['node maintenance enable n1', 'node maintenance enable n1 --duration 4h --dry-run'],
  run: ({ args, flags, session }) =>
    drain.run({ args, flags: { ...flags, keepReplicas: true }, session }),
}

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
