/** `keelson talos patch`: print the Talos machine configuration patch that the agent needs. */
import { usageError } from '../../errors/index.ts'
import { talosPatch } from '../../talos/index.ts'
import { choices, defineVerb, text, toggle } from '../../verb/index.ts'
import { readBundle } from '../bundle/options.ts'
import { POOL_KINDS } from '../pool/kind.ts'

/** `talos patch`. */
export const patch = defineVerb({
  name: 'patch',
  summary: 'print the Talos machine configuration patch that the agent needs',
  description:
    'The patch sets kernel modules, the LVM filter and kubelet mounts. Apply it with talosctl. ' +
    'No coordinator is needed. With --bundle, it also prepares the node for all components of ' +
    "that bundle, and disables Talos' CNI plugin and kube-proxy if the bundle replaces them.",
  flags: {
    kind: choices(POOL_KINDS, 'pool kinds that the node will use'),
    replicated: toggle('enable DRBD replication'),
    coordinator: toggle('prepare the node to run a coordinator too'),
    bundle: text('name', 'prepare the node for this bundle or bundle file', { complete: 'file' }),
  },
  examples: [
    'talos patch --kind LVM_THIN --replicated > patch.yaml',
    'talos patch --kind ZFS_THIN,FILE_THIN --coordinator',
    'talos patch --kind LVM_THIN --replicated --bundle paas-full > patch.yaml',
  ],
  async run({ flags, session }) {
    if (flags.kind.length === 0)
      throw usageError('--kind is required', `choose one or more of ${POOL_KINDS.join(', ')}`)
    const { kind: kinds, replicated, coordinator } = flags
    const bundle = flags.bundle === undefined ? undefined : await readBundle(session, flags.bundle)
    const components = [...(bundle?.components.keys() ?? [])]
    const { extensions, ...config } = talosPatch({ kinds, replicated, coordinator, components })
    const { stringify } = await import('yaml')
    await session.print({
      json: config,
      names: [],
      human: () =>
        [
          config.cluster
            ? '# talosctl gen config NAME ENDPOINT --config-patch @patch.yaml'
            : '# talosctl patch machineconfig --nodes ADDRESS --patch @patch.yaml',
          ...extensions.map((name) => `# The image of the host must have the extension ${name}.`),
          stringify(config, { blockQuote: 'literal', lineWidth: 0 }),
        ].join('\n'),
    })
  },
})
