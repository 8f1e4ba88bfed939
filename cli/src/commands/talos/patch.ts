import { usageError } from '../../errors/index.ts'
import { talosPatch } from '../../talos/index.ts'
import { choices, defineVerb, toggle } from '../../verb/index.ts'
import { POOL_KINDS } from '../pool/kind.ts'

/** `talos patch`. */
export const patch = defineVerb({
  name: 'patch',
  summary: 'print the Talos machine configuration patch that the agent needs',
  description:
    'The patch sets kernel modules, the LVM filter and kubelet mounts. Apply it with talosctl. ' +
    'No coordinator is needed.',
  flags: {
    kind: choices(POOL_KINDS, 'pool kinds that the node will use'),
    replicated: toggle('enable DRBD replication'),
    coordinator: toggle('prepare the node to run a coordinator too'),
  },
  examples: [
    'talos patch --kind LVM_THIN --replicated > patch.yaml',
    'talos patch --kind ZFS_THIN,FILE_THIN --coordinator',
  ],
  async run({ flags, session }) {
    if (flags.kind.length === 0)
      throw usageError('--kind is required', `choose one or more of ${POOL_KINDS.join(', ')}`)
    const { kind: kinds, replicated, coordinator } = flags
    const { extensions, machine } = talosPatch({ kinds, replicated, coordinator })
    const { stringify } = await import('yaml')
    await session.print({
      json: { machine },
      names: [],
      human: () =>
        [
          '# talosctl patch machineconfig --nodes ADDRESS --patch @patch.yaml',
          ...extensions.map((name) => `# The image of the host must have the extension ${name}.`),
          stringify({ machine }, { blockQuote: 'literal', lineWidth: 0 }),
        ].join('\n'),
    })
  },
})
