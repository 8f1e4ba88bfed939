/** `keelson node reboot`: reboot nodes in turn, keeping volumes available. */
import { usageError } from '../../errors/index.ts'
import { plainTable, renderTable } from '../../output/index.ts'
import { listView } from '../../resource/index.ts'
import { sshLoginFlags } from '../../servers/index.ts'
import {
  defineVerb,
  mutationFlags,
  optionalArguments,
  toggle,
  wholeNumber,
} from '../../verb/index.ts'
import { findNode } from './agent-health.ts'
import { nodeKind } from './kind.ts'
import {
  checkColumns,
  checksView,
  createSshRebooter,
  prepareRollingReboot,
  requireChecksPassed,
  talosLoginFlags,
  withTalosNodes,
} from './reboot/index.ts'
import { chosenNodes } from './targets.ts'

/** `node reboot`. */
export const reboot = defineVerb({
  name: 'reboot',
  summary: 'reboot nodes in turn, keeping volumes available',
  description:
    'Checks all nodes first. Each node is cordoned, rebooted once that is safe, and uncordoned ' +
    'when its volumes are ready again. If a node does not return, it stays cordoned and the ' +
    'run stops; repeat the command to resume. --timeout limits how long a node may make no ' +
    'progress (default: 10m). Uses SSH, or the Talos API with the role os:admin.',
  args: { nodes: optionalArguments('names of the nodes', 'node') },
  flags: {
    all: toggle('select all nodes'),
    rolling: toggle('reboot nodes in turn, each in maintenance mode, which moves its VMs away'),
    maxUnavailable: wholeNumber(
      'count',
      'with --rolling: maximum number of unavailable nodes (default: 1)',
      [1, 100],
    ),
    drain: toggle('move the replicas away too before each reboot'),
    skipKernelCheck: toggle('reboot even if the newest installed kernel lacks DRBD or ZFS'),
    ...sshLoginFlags,
    ...talosLoginFlags,
    ...mutationFlags,
  },
  examples: [
    'node reboot n1',
    'node reboot --all --rolling --dry-run',
    'node reboot n1 n2 n3 --rolling --drain --timeout 30m',
    'node reboot --all --rolling --max-unavailable 3',
    'node reboot --all --rolling --talosconfig talosconfig',
  ],
  async run({ args, flags, session }) {
    const names = await chosenNodes(session, args.nodes, flags.all)
    if (names.length > 1 && !flags.rolling) {
      throw usageError(
        `rebooting ${names.length} nodes requires --rolling`,
        '--rolling reboots them one after the other',
      )
    }

    const client = await session.client()
    const rebooter = await withTalosNodes(session, names, flags, createSshRebooter(session, flags))
    const { checks, plan, run } = await prepareRollingReboot(session, names, rebooter, flags)
    if (flags.dryRun) {
      await session.print(checksView(checks, await plan()))
    } else {
      for (const line of renderTable(checkColumns, checks, plainTable).trimEnd().split('\n')) {
        session.progress.note(line)
      }
    }

    requireChecksPassed(checks)
    if (flags.dryRun) return

    await run()

    const nodes = await Promise.all(names.map((name) => findNode(client, name)))
    const found = nodes.filter((node) => node !== undefined)
    await session.print(listView(nodeKind, found, { nodes: names.map((name) => ({ name })) }))
  },
})
