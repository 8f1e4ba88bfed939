/** `keelson talos patch render`: print the machine configuration patch that the agent needs. */
import { stringify } from 'yaml'
import { usageError } from '../../errors/index.ts'
import {
  IMAGE_FACTORY,
  parseSchematicId,
  parseTalosVersion,
  patchDocuments,
  schematicOf,
  talosPatch,
} from '../../talos/index.ts'
import { defineVerb, valueFlag } from '../../verb/index.ts'
import { featureFlags, readFeatures, warnOfOldDrbd } from './features.ts'

const USAGE = [
  '# talosctl gen config NAME ENDPOINT --config-patch @patch.yaml',
  '# For running nodes, use keelson talos apply. talosctl patch can reboot them all at once,',
  '# and repeating it duplicates files, which can stop their boot.',
]

/** `talos patch render`. */
export const patch = defineVerb({
  name: 'render',
  summary: 'print the machine configuration patch for a new Talos cluster',
  description:
    'The patch sets kernel modules, the LVM filter and kubelet mounts. Pass it to talosctl gen ' +
    'config; for running nodes, use talos apply. With --bundle, it also prepares the node for ' +
    "all components of that bundle, and disables Talos' CNI plugin and kube-proxy if the bundle " +
    'replaces them. For Talos 1.14, -o json prints an array of documents.',
  flags: {
    ...featureFlags,
    talosVersion: valueFlag(
      'version',
      'Talos version to install (default: a patch for 1.10 to 1.13 without an installer image)',
      parseTalosVersion,
    ),
    schematic: valueFlag(
      'id',
      'schematic to install (default: only the needed extensions)',
      parseSchematicId,
    ),
  },
  examples: [
    'talos patch render --kind LVM_THIN --replicated --talos-version v1.13.9 > patch.yaml',
    'talos patch render --kind ZFS_THIN,FILE_THIN --with-coordinator',
    'talos patch render --kind LVM_THIN --replicated --bundle paas-full > patch.yaml',
  ],
  async run({ flags, session }) {
    const { schematic, talosVersion: version } = flags
    if (schematic && !version) throw usageError('--schematic requires --talos-version')

    const role = await readFeatures(session, flags)
    const needs = talosPatch(role)
    const { extensions, ...config } = needs
    let documents: readonly object[] = [config]
    if (version) {
      const id = schematic ?? schematicOf(extensions).id
      documents = patchDocuments(
        needs,
        version,
        `${IMAGE_FACTORY}/metal-installer/${id}:${version.tag}`,
      )
      warnOfOldDrbd(session, role, version)
    } else if (extensions.length > 0) {
      session.progress.warn(
        `the default installer lacks ${extensions.join(' and ')}; pass --talos-version to select another`,
      )
    }

    await session.print({
      json: documents.length === 1 ? documents[0] : documents,
      names: [],
      human: () =>
        [
          ...USAGE,
          ...extensions.map((name) => `# The image of the host must have the extension ${name}.`),
          documents
            .map((document) => stringify(document, { blockQuote: 'literal', lineWidth: 0 }))
            .join('---\n'),
        ].join('\n'),
    })
  },
})
