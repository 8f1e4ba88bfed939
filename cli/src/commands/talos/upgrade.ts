/** `keelson talos upgrade`: install another Talos version or image, one node at a time. */
import { KeelsonError } from '@keelson/shared/errors'
import { ContainerdNamespace, MachineServiceService } from '@keelson/shared/talos-api'
import { usageError } from '../../errors/index.ts'
import {
  chooseInstaller,
  type Installer,
  lostExtensions,
  openTalosCluster,
  parseInstaller,
  parseSchematicId,
  parseTalosVersion,
  runsInstaller,
  type TalosMachine,
} from '../../talos/index.ts'
import { defineVerb, valueFlag } from '../../verb/index.ts'
import { rollOut, rolloutFlags } from './rollout.ts'
import { type PlannedChange, surveyNodes } from './survey.ts'

/** The Image Factory builds an image when it is first pulled. */
const PULL_TIMEOUT_MS = 600_000

/** `talos upgrade`. */
export const upgrade = defineVerb({
  name: 'upgrade',
  summary: 'upgrade Talos or change its extensions, one node at a time',
  description:
    'Each node keeps its schematic, and so its extensions, unless you name another. All nodes ' +
    'pull the installer before the first one reboots. Nodes with an agent reboot as in node ' +
    'reboot --rolling. Repeat the command to resume. Needs the role os:admin. --timeout limits ' +
    'the wait for each node (default: 10m).',
  flags: {
    talosVersion: valueFlag('version', "Talos version (default: the node's)", parseTalosVersion),
    schematic: valueFlag('id', "Image Factory schematic (default: the node's)", parseSchematicId),
    image: valueFlag(
      'image',
      'installer image, instead of --talos-version and --schematic',
      parseInstaller,
    ),
    ...rolloutFlags,
  },
  examples: [
    'talos upgrade --talos-version v1.13.9 --dry-run',
    'talos upgrade --image registry.example/installer:v1.13.9 --node 10.0.0.5',
  ],
  async run({ flags, session }) {
    if (Boolean(flags.image) === Boolean(flags.talosVersion ?? flags.schematic)) {
      throw usageError('specify --talos-version, --schematic or both, or else --image')
    }

    const cluster = await openTalosCluster(session, flags)
    const nodes = await surveyNodes(session, cluster, flags.node, async (machine) => {
      const installer = chooseInstaller(machine, flags)
      return runsInstaller(machine, installer) ? undefined : planUpgrade(machine, installer)
    })

    await rollOut(session, cluster, nodes, flags)
  },
})

function planUpgrade(before: TalosMachine, installer: Installer): PlannedChange {
  const { image } = installer
  const pull = { namespace: ContainerdNamespace.NS_SYSTEM, reference: image }
  return {
    summary: image,
    isUpgrade: true,
    prepare: (talos) => talos.call(MachineServiceService.imagePull, pull, PULL_TIMEOUT_MS),
    start: (talos) => talos.call(MachineServiceService.upgrade, { image }, PULL_TIMEOUT_MS),
    async verify(machine) {
      const { extensions, hostname } = machine
      if (!runsInstaller(machine, installer)) {
        throw new KeelsonError('ABORTED', `${hostname} has booted without ${image}`, {
          details: ['Talos reverts a failed upgrade; check its console'],
        })
      }

      const lost = lostExtensions(before, extensions)
      if (lost.length > 0) {
        throw new KeelsonError(
          'ABORTED',
          `${hostname} has lost the extension ${lost.join(' and ')}`,
          {
            details: [
              'run talosctl rollback for that node, or upgrade to an image with the extension',
            ],
          },
        )
      }
    },
  }
}
