/** `keelson talos apply`: configure running Talos nodes for the agent, one at a time. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  mergeMachineConfig,
  openTalosCluster,
  PLAIN_REBOOT,
  readMachineConfigs,
  requireExtensions,
  stageMachineConfig,
  type TalosConnection,
  type TalosRole,
  talosPatch,
} from '../../talos/index.ts'
import { defineVerb, negatable } from '../../verb/index.ts'
import { featureFlags, readFeatures, warnOfOldDrbd } from './features.ts'
import { rollOut, rolloutFlags } from './rollout.ts'
import { type PlannedChange, surveyNodes, surveyView } from './survey.ts'

/** `talos apply`. */
export const apply = defineVerb({
  name: 'apply',
  summary: 'configure running Talos nodes for the agent, rebooting one at a time',
  description:
    'Checks the version and extensions of all nodes first, and has Talos validate each new ' +
    'configuration. Nodes that already have the settings are skipped, and the CNI plugin is ' +
    'never changed. Nodes with an agent reboot as in node reboot --rolling. Needs the role ' +
    'os:admin. --timeout limits the wait for each node (default: 10m).',
  flags: {
    ...featureFlags,
    reboot: negatable('only stage the configuration for the next boot'),
    ...rolloutFlags,
  },
  examples: [
    'talos apply --kind LVM_THIN --replicated --node 10.0.0.5,10.0.0.6,10.0.0.7 --dry-run',
    'talos apply --kind LVM_THIN --replicated --bundle paas-full',
  ],
  async run({ flags, session }) {
    const role = await readFeatures(session, flags)
    const cluster = await openTalosCluster(session, flags)
    const nodes = await surveyNodes(session, cluster, flags.node, (machine, talos) => {
      requireExtensions(machine, talosPatch(role).extensions)
      return planChange(talos, role)
    })

    const versions = new Map(nodes.map(({ machine: { version } }) => [version.tag, version]))
    for (const version of versions.values()) warnOfOldDrbd(session, role, version)
    if (flags.reboot) return rollOut(session, cluster, nodes, flags)

    if (!flags.dryRun) {
      for (const { address } of nodes) await cluster.on(address, (talos) => stage(talos, role))
    }

    await session.print(surveyView(nodes, flags.dryRun ? 'planned' : 'staged'))
  },
})

async function planChange(
  talos: TalosConnection,
  role: TalosRole,
): Promise<PlannedChange | undefined> {
  const { active, next } = await readMachineConfigs(talos)
  const merged = mergeMachineConfig(next, role)

  // The settings may be staged already, and only wait for a reboot.
  const summary =
    merged.changes.join(', ') || (hasSettings(active, role) ? '' : 'staged configuration')
  if (summary === '') return undefined

  await stageMachineConfig(talos, merged.yaml, { dryRun: true })
  return {
    summary,
    async start(connection) {
      await stage(connection, role)
      await PLAIN_REBOOT.start(connection)
    },
    async verify({ hostname }, connection) {
      if (hasSettings((await readMachineConfigs(connection)).active, role)) return
      throw new KeelsonError('ABORTED', `${hostname} has booted without the new configuration`, {
        details: [
          'if another tool manages its configuration, add the output of talos patch render there',
        ],
      })
    },
  }
}

function hasSettings(config: string, role: TalosRole): boolean {
  try {
    return mergeMachineConfig(config, role).changes.length === 0
  } catch {
    return false
  }
}

/** Reads the configuration again, because it may have changed while other nodes rebooted. */
async function stage(talos: TalosConnection, role: TalosRole): Promise<void> {
  const { changes, yaml } = mergeMachineConfig((await readMachineConfigs(talos)).next, role)
  if (changes.length > 0) await stageMachineConfig(talos, yaml, { dryRun: false })
}
